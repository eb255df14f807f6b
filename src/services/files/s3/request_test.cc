#include "services/files/s3/request.h"

#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include "front/access/scram.h"
#include "services/files/s3/notification_rules.h"
#include "services/files/s3/ownership.h"
#include "services/files/s3/public_block.h"
#include "services/files/s3/request_facts.h"
#include "services/files/s3/signer.h"

namespace asterism::s3::request_test {

constexpr WallTime noon{1'798'545'600'000'000};  // Tue, 29 Dec 2026

/// As the server hands it over. `target` is encoded.
HttpRequest http(std::string_view target, HttpHeaders headers = {}, const std::string& host = "localhost:9000") {
  const auto decoded = [](auto&& text) { return percent_decode(std::string_view(text), false).value(); };
  const size_t mark = std::min(target.find('?'), target.size());
  HttpRequest request;
  request.path = decoded(target.substr(0, mark));
  for (const auto segment : std::views::split(target.substr(1, mark - 1), '/'))
    request.segments.push_back(decoded(segment));
  for (const auto part : std::views::split(target.substr(std::min(mark + 1, target.size())), '&')) {
    const std::string_view pair(part);
    request.query.emplace_back(pair.substr(0, pair.find('=')), decoded(pair.substr(pair.find('=') + 1)));
  }
  request.headers = std::move(headers);
  request.headers.emplace_back("Host", host);
  return request;
}

TEST(S3Requests, TheBucketStandsInTheHostOrInThePath) {
  const auto named = [](const std::string& host) {
    const HttpRequest received = http("/a/b/c", {}, host);
    const Request request(received, "s3.shop.test");
    return request.bucket() + " " + request.key();
  };
  for (const char* host : {"localhost:9000", "s3.localhost", "S3.shop.test:443", "10.0.0.1:9000", "xs3.shop.test"})
    EXPECT_EQ(named(host), "a b/c") << host;
  for (const char* host : {"my.pics.localhost:9000", "my.pics.s3.localhost", "My.Pics.s3.shop.test"})
    EXPECT_EQ(named(host), "my.pics a/b/c") << host;
  EXPECT_FALSE(is_within_domains("localhost.elsewhere.test", "s3.shop.test"));
  EXPECT_FALSE(is_within_domains("mylocalhost", ""));
}

TEST(S3Requests, NamesFollowTheRulesOfS3AndOfDirectories) {
  for (const char* name : {"abc", "a.b-c", "1.2.3"}) EXPECT_TRUE(is_bucket_name(name)) << name;
  for (const char* name : {"ab", "Abc", "a..b", "-ab", "ab.", "a.-b", "a_b", "192.168.5.4"})
    EXPECT_FALSE(is_bucket_name(name)) << name;
  for (const char* key : {"a", "a/b/", "..a/ü b"}) EXPECT_TRUE(check_key(key)) << key;
  for (const char* key : {"/a", "/", "a//b", "a/./b", "a/..", "a//"}) {
    EXPECT_FALSE(check_key(key)) << key;
    EXPECT_TRUE(check_flat_key(key)) << key;
  }
  EXPECT_FALSE(check_flat_key("\xff"));
  EXPECT_EQ(check_key(std::string(256, 'a')).error().code, "KeyTooLongError");
  EXPECT_EQ(parse_version(version_text(0xab)).value(), 0xabU);
  for (const char* version : {"", "ab", "0000000000000000", "00000000000000AB"})
    EXPECT_FALSE(parse_version(version)) << version;
}

TEST(S3Requests, OnlyOneWellFormedRangeCounts) {
  const auto range = [](std::string_view header) {
    const HttpRange parsed = HttpRange::parse(header).value();
    return std::pair(parsed.first, parsed.last);
  };
  using Ends = std::pair<std::optional<uint64_t>, std::optional<uint64_t>>;
  EXPECT_EQ(range("bytes=0-0"), Ends(0, 0));
  EXPECT_EQ(range("bytes=5-"), Ends(5, std::nullopt));
  EXPECT_EQ(range("bytes=-5"), Ends(std::nullopt, 5));
  for (const char* header : {"", "bytes=-", "bytes=5-4", "bytes=0-1,3-4", "items=0-1", "bytes=--1", "bytes=a-"})
    EXPECT_FALSE(HttpRange::parse(header)) << header;
}

TEST(S3Requests, ConditionsOnTheETagOutrankThoseOnTheTime) {
  const auto test = [](HttpHeaders headers) {
    const HttpRequest received = http("/b/k", std::move(headers));
    return test_conditions(Request(received, ""), "", "e", {noon.us + 999'999});
  };
  const std::string then = http_time(noon), before = http_time({noon.us - 1});
  using enum Freshness;
  EXPECT_EQ(test({{"If-Match", "\"x\""}, {"If-Match", "\"e\""}, {"If-Unmodified-Since", before}}), wanted);
  EXPECT_EQ(test({{"If-Match", "\"x\""}, {"If-None-Match", "*"}}), failed);
  EXPECT_EQ(test({{"If-Unmodified-Since", before}}), failed);
  EXPECT_EQ(test({{"If-Unmodified-Since", then}}), wanted);
  EXPECT_EQ(test({{"If-None-Match", "W/\"e\""}, {"If-Modified-Since", before}}), not_modified);
  EXPECT_EQ(test({{"If-None-Match", "\"x\""}, {"If-Modified-Since", then}}), wanted);
  EXPECT_EQ(test({{"If-Modified-Since", then}}), not_modified);
  EXPECT_EQ(test({{"If-Modified-Since", "yesterday"}}), wanted);
}

class S3Signers : public testing::Test {
 protected:
  S3Signers() {
    ada.name = "ada";
    ada.login = true;
    ada.password = make_verifier("secret", "salt", 4096);
    EXPECT_TRUE(access.apply(1, AccessState::create(ada)));
  }
  static std::string address(const AccessKey& key, uint64_t seconds = 60) {
    return presign(HttpMethod::get, "localhost:9000", "/b/ü k", key, noon, seconds);
  }
  /// The signer's name, or the code of the refusal.
  std::string outcome(const HttpRequest& request, Duration later = 0s) const {
    const Checked<Signer> signer = find_signer(Request(request, ""), &access, {noon.us + later / 1us});
    return signer ? signer->name : std::string(signer.error().code);
  }

  Role ada;
  AccessState access;
};

TEST_F(S3Signers, APresignedAddressHoldsForItsTimeAlone) {
  const HttpRequest request = http(address(*AccessKey::of(ada)));
  EXPECT_EQ(outcome(request, 59s), "ada");
  EXPECT_EQ(outcome(request, 60s), "AccessDenied");
  EXPECT_EQ(outcome(request, -16min), "AccessDenied");
  EXPECT_EQ(outcome(http(address(*AccessKey::of(ada), presigned_seconds_max + 1))), "AccessDenied");
  EXPECT_FALSE(find_signer(Request(request, ""), nullptr, {noon.us + 60s / 1us})) << "also without logins";
}

TEST_F(S3Signers, NothingCanBeChangedInAPresignedAddress) {
  const std::string target = address(*AccessKey::of(ada));
  HttpRequest deletes = http(target);
  deletes.method = HttpMethod::delete_;
  EXPECT_EQ(outcome(deletes), "SignatureDoesNotMatch");
  EXPECT_EQ(outcome(http("/c" + target.substr(2))), "SignatureDoesNotMatch");
  EXPECT_EQ(outcome(http(target + "&versionId=null")), "SignatureDoesNotMatch");
  EXPECT_EQ(outcome(http(target, {}, "other.localhost")), "SignatureDoesNotMatch");
  EXPECT_EQ(outcome(http(target, {{"x-amz-copy-source", "/b/secret"}})), "AccessDenied");
}

TEST_F(S3Signers, AnUnknownRoleLooksLikeAWrongSecret) {
  EXPECT_EQ(outcome(http(address({.id = "ada", .secret = "guess"}))), "SignatureDoesNotMatch");
  EXPECT_EQ(outcome(http(address({.id = "bob", .secret = ""}))), "SignatureDoesNotMatch");
  EXPECT_EQ(outcome(http("/b/k")), "");
  EXPECT_EQ(outcome(http("/b/k", {{"Authorization", "Bearer ada"}})), "AuthorizationHeaderMalformed");
}

TEST(S3Notifications, ARuleCoversItsEventsAndKeys) {
  const auto parse = [](std::string_view queue, std::string_view event) {
    return NotificationRule::parse(
        fmt::format("<NotificationConfiguration><QueueConfiguration><Queue>{}</Queue><Event>{}</Event><Filter><S3Key>"
                    "<FilterRule><Name>Suffix</Name><Value>.jpg</Value></FilterRule></S3Key></Filter>"
                    "</QueueConfiguration></NotificationConfiguration>",
                    queue, event));
  };
  const NotificationRule rule = parse("arn:aws:sqs:r:0:new", "s3:ObjectCreated:*").value().at(0);
  EXPECT_EQ(rule.topic, "sqs:new");
  EXPECT_TRUE(rule.covers(event_name::complete, "a/b.jpg"));
  EXPECT_FALSE(rule.covers(event_name::complete, "a/b.jpg.txt"));
  EXPECT_FALSE(rule.covers(event_name::remove, "a/b.jpg"));
  EXPECT_EQ(parse("arn:minio:sqs::new:kafka", event_name::mark).value().at(0).topic, "new");
  EXPECT_EQ(parse("arn:minio:sqs::new:webhook", event_name::put).error().code, "NotImplemented");
  EXPECT_EQ(parse("arn:aws:sqs:r:0:new", "s3:ObjectRestore:*").error().code, "NotImplemented");
}

TEST(S3PublicBlock, ComesBackAndTakesNoUnknownSetting) {
  const PublicBlock back = PublicBlock::parse(PublicBlock{.ignores_acls = true}.document()).value();
  EXPECT_TRUE(back.ignores_acls);
  EXPECT_FALSE(back.refuses_acls || back.refuses_policies || back.restricts_policies);
  for (const char* inner : {"<BlockPublicAcl>true</BlockPublicAcl>", "<BlockPublicAcls>1</BlockPublicAcls>"})
    EXPECT_FALSE(PublicBlock::parse(fmt::format("<{0}>{1}</{0}>", "PublicAccessBlockConfiguration", inner))) << inner;
}

TEST(S3Requests, AConditionKeyHasOnlyAValueThatTheOperationUses) {
  using enum HttpMethod;
  struct Case {
    HttpMethod method;
    std::string_view target, action;
    HttpHeaders headers;
    std::string_view key, value;  // "-": the key is absent
  };
  const HttpHeaders::value_type copies{"x-amz-copy-source", "/b/%73ecret"}, tagged{"x-amz-tagging", "a=1"};
  const Case cases[] = {
      {get, "/b?prefix=p", "ListBucket", {}, "s3:prefix", "p"},
      {head, "/b?prefix=p", "ListBucket", {}, "s3:prefix", "-"},
      {get, "/b/k?prefix=p", "GetObject", {}, "s3:prefix", "-"},
      {get, "/b?max-keys=010", "ListBucket", {}, "s3:max-keys", "10"},
      {get, "/b?max-keys=", "ListBucket", {}, "s3:max-keys", "-"},
      {put, "/b/k?x-amz-acl=private", "PutObject", {}, "s3:x-amz-acl", "private"},
      {put, "/b/k?x-amz-acl=private", "PutObject", {{"x-amz-acl", "public-read"}}, "s3:x-amz-acl", "public-read"},
      {put, "/b/k", "PutObject", {{"x-amz-acl", ""}}, "s3:x-amz-acl", "-"},
      {get, "/b/k", "GetObject", {{"x-amz-acl", "private"}}, "s3:x-amz-acl", "-"},
      {put, "/b/k?acl=", "PutObjectAcl", {}, "s3:x-amz-acl", "unknown"},
      {put, "/b/k?uploadId=1", "PutObject", {{"x-amz-acl", "private"}}, "s3:x-amz-acl", "-"},
      {post, "/b/k?uploads=", "PutObject", {{"x-amz-object-lock-mode", "M"}}, "s3:object-lock-mode", "M"},
      {put, "/b/k", "PutObject", {tagged}, "s3:requestobjecttag/a", "1"},
      {put, "/b/k", "PutObject", {tagged, copies}, "s3:requestobjecttagkeys", "-"},
      {put, "/b/k?x-amz-tagging-directive=REPLACE", "PutObject", {tagged, copies}, "s3:requestobjecttagkeys", "a"},
      {put, "/b/k", "PutObject", {copies}, "s3:x-amz-copy-source", "b/secret"},
      {put, "/b/k?uploadId=1", "PutObject", {copies}, "s3:x-amz-copy-source", "b/secret"},
      {post, "/b/k?uploads=", "PutObject", {copies}, "s3:x-amz-copy-source", "-"},
      {put, "/b/k", "PutObject", {{"x-amz-metadata-directive", "COPY"}}, "s3:x-amz-metadata-directive", "-"},
      {put, "/b/k", "PutObject", {{"If-None-Match", "*"}}, "s3:if-none-match", "*"},
      {put, "/b/k", "PutObject", {{"If-None-Match", "other"}}, "s3:if-none-match", "-"},
      {post, "/b", "PutObject", {{"If-None-Match", "*"}}, "s3:if-none-match", "-"},
      {put, "/b/k", "PutObject", {{"If-Match", ","}}, "s3:if-match", "-"},
      {delete_, "/b/k", "DeleteObject", {{"If-Match", "e"}}, "s3:if-match", "e"},
      {post, "/b?delete=", "DeleteObject", {{"If-Match", "e"}}, "s3:if-match", "-"},
      {put, "/b/k?uploadId=1", "PutObject", {}, "s3:objectcreationoperation", "false"},
      {post, "/b/k?uploadId=1", "PutObject", {}, "s3:objectcreationoperation", "true"}};
  for (const Case& each : cases) {
    HttpRequest received = http(each.target, each.headers);
    received.method = each.method;
    const policy::Values values = request_fact(Request(received, ""), {.action = each.action}, each.key);
    const std::string found = !values ? "unknown" : values->empty() ? "-" : fmt::to_string(fmt::join(*values, " "));
    EXPECT_EQ(found, each.value) << to_string(each.method) << " " << each.target << " " << each.key;
  }
}

TEST(S3Requests, OnlyBucketOwnerEnforcedDisablesAcls) {
  for (const std::string_view name : {"BucketOwnerEnforced", "BucketOwnerPreferred", "ObjectWriter"})
    EXPECT_EQ(Ownership::parse(Ownership::named(name)->document())->disables_acls(), name == "BucketOwnerEnforced");
  EXPECT_FALSE(Ownership::of({}).disables_acls());
  EXPECT_EQ(Ownership::named("bucketownerenforced").error().code, "InvalidArgument");
  EXPECT_EQ(Ownership::parse("<OwnershipControls/>").error().code, "MalformedXML");
}

}  // namespace asterism::s3::request_test
