#include "cli/backup/s3_protocol.h"

#include <gtest/gtest.h>

namespace asterism::s3_protocol_test {

/// The examples of "Signature Calculations for the Authorization Header" in the reference of Amazon S3.
HttpCall sign_example(S3Request request) {
  const S3Access access{.region = "us-east-1",
                        .access_key = "AKIAIOSFODNN7EXAMPLE",
                        .secret_key = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"};
  const WallTime may_24_2013{1'369'353'600'000'000};
  return sign_s3_request(std::move(request), {.host = "examplebucket.s3.amazonaws.com"}, access, may_24_2013);
}

TEST(S3Signature, OfAListingIsThePublishedOne) {
  S3Request request;
  request.query["prefix"] = "J";
  request.query["max-keys"] = "2";
  const HttpCall call = sign_example(request);
  EXPECT_EQ(call.target, "/?max-keys=2&prefix=J");
  EXPECT_EQ(call.headers.back().second,
            "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request,"
            "SignedHeaders=host;x-amz-content-sha256;x-amz-date,"
            "Signature=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7");
}

TEST(S3Signature, OfAnUploadIsThePublishedOne) {
  S3Request request{.method = HttpMethod::put, .path = "/test$file.text", .body = "Welcome to Amazon S3."};
  request.headers["date"] = "Fri, 24 May 2013 00:00:00 GMT";
  request.headers["x-amz-storage-class"] = "REDUCED_REDUNDANCY";
  const HttpCall call = sign_example(request);
  EXPECT_EQ(call.target, "/test%24file.text");
  EXPECT_TRUE(call.headers.back().second.ends_with("98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"));
}

TEST(S3Location, APrefixIsEmptyOrEndsWithASlash) {
  EXPECT_EQ(S3Location::parse("s3://b").value().prefix, "");
  EXPECT_EQ(S3Location::parse("s3://b/x/y").value().prefix, "x/y/");
  EXPECT_EQ(S3Location::parse("s3://b/x/").value().bucket, "b");
  for (const char* url : {"s3://", "s3:///x", "s3://b//x", "s3://b/../x", "s3://key:secret@b", "s3://b/a b", "b/x"})
    EXPECT_FALSE(S3Location::parse(url)) << url;
}

TEST(S3Page, IsWholeOrAnError) {
  const std::string xml =
      "<ListBucketResult><KeyCount>2</KeyCount><IsTruncated>true</IsTruncated><Contents><Key>a&amp;lt;</Key></Contents>"
      "<Contents><Key>b</Key></Contents><NextContinuationToken>t&amp;1</NextContinuationToken></ListBucketResult>";
  const S3Page page = S3Page::parse(xml).value();
  EXPECT_EQ(page.keys, (std::vector<std::string>{"a&lt;", "b"}));
  EXPECT_EQ(page.next, "t&1");
  for (size_t size = 0; size < xml.size(); ++size) EXPECT_FALSE(S3Page::parse(xml.substr(0, size))) << size;
  EXPECT_FALSE(S3Page::parse("<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>"));
}

TEST(S3Refusal, SaysWhetherToTryAgainAndRepeatsNoRequest) {
  const Error wrong = s3_refusal(HttpResponse::text(
      403, "<Error><Code>C</Code><Message>M</Message><CanonicalRequest>token</CanonicalRequest></Error>"));
  EXPECT_EQ(wrong.code, ErrorCode::unauthorized);
  EXPECT_EQ(wrong.message, "the server answered 403 C: M");
  EXPECT_EQ(s3_refusal(HttpResponse::text(503, "")).code, ErrorCode::unavailable);
  EXPECT_EQ(s3_refusal(HttpResponse::text(501, "")).code, ErrorCode::invalid_argument);
  EXPECT_EQ(s3_refusal(HttpResponse::text(412, "")).code, ErrorCode::already_exists);
}

}  // namespace asterism::s3_protocol_test
