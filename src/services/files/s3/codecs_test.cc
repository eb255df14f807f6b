#include <gtest/gtest.h>

#include "services/files/s3/bucket_rules.h"
#include "services/files/s3/chunks.h"
#include "services/files/s3/description.h"
#include "services/files/s3/form.h"

namespace asterism::s3::codecs_test {

Bytes sum_of(ChecksumKind kind, BytesView bytes) {
  Checksum sum(kind);
  sum.add(bytes.substr(0, bytes.size() / 3));
  sum.add(bytes.substr(bytes.size() / 3));
  return sum.finish();
}

TEST(S3Checksums, HaveTheirCheckValues) {
  EXPECT_EQ(to_hex(sum_of(ChecksumKind::crc32, "123456789")), "cbf43926");
  EXPECT_EQ(to_hex(sum_of(ChecksumKind::crc32c, "123456789")), "e3069283");
  EXPECT_EQ(to_hex(sum_of(ChecksumKind::crc64nvme, "123456789")), "ae8b14860a799888");
  EXPECT_EQ(to_hex(sum_of(ChecksumKind::xxhash64, "")), "ef46db3751d8e999");
  EXPECT_EQ(to_hex(sum_of(ChecksumKind::xxhash3, "")), "2d06800538d394c2");
  EXPECT_EQ(to_hex(sum_of(ChecksumKind::xxhash128, "")), "99aa06d3014798d86001c324468d497f");
  for (const ChecksumNames& each : all_checksums())
    EXPECT_EQ(names_of(find_checksum(each.header).value()).name, each.name);
}

TEST(S3Checksums, CrcsOfPartsGiveThatOfTheWhole) {
  const Bytes first(1001, 'a');
  for (const ChecksumKind kind : {ChecksumKind::crc32, ChecksumKind::crc32c, ChecksumKind::crc64nvme})
    for (const Bytes& second : {Bytes(), Bytes("b"), Bytes(70'001, 'c')})
      EXPECT_EQ(join_crcs(kind, sum_of(kind, first), sum_of(kind, second), second.size()),
                sum_of(kind, first + second));
}

/// The content of a body that arrives `step` bytes at a time.
template <class Decoder>
Checked<Bytes> decode_all(Decoder& decoder, BytesView body, size_t step) {
  Bytes content;
  for (size_t at = 0; at < body.size(); at += step) {
    Bytes piece(body.substr(at, step));
    TRY_STATUS(decoder.decode(piece));
    content += piece;
  }
  TRY_STATUS(decoder.finish());
  return content;
}

// The example of "Signature calculations for trailing headers (chunked uploads)" in the documentation of S3.
TEST(S3Chunks, SignaturesAreThoseOfTheDocumentation) {
  const auto signature = AwsSignature::of_credential("key/20130524/us-east-1/s3/aws4_request");
  const ChunkSigning signing{.key = signature->signing_key("wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"),
                             .time_and_scope = "20130524T000000Z\n20130524/us-east-1/s3/aws4_request",
                             .previous = "106e2a8a18243abcf37539882f36619c00e2dfc72633413f02d3b74544bfeb8e"};
  const Bytes body = "10000;chunk-signature=b474d8862b1487a5145d686f57f013e54db672cee1c953b3010fb58501ef5aa2\r\n" +
                     Bytes(65'536, 'a') +
                     "\r\n400;chunk-signature=1c1344b170168f8e65b41376b44b20fe354e373826ccbbe2c1d40a8cae51e5c7\r\n" +
                     Bytes(1024, 'a') +
                     "\r\n0;chunk-signature=2ca2aba2005185cf7159c6277faf83795951dd77a3a99e6e65d5c9f85863f992\r\n"
                     "x-amz-checksum-crc32c:sOO8/Q==\r\n"
                     "x-amz-trailer-signature:d81f82fc3505edab99d459891051a732e8730629a2e4a59689829ca17fe2e435\r\n\r\n";
  for (const size_t step : {1, 7, 100'000}) {
    ChunkDecoder decoder(signing);
    EXPECT_EQ(decode_all(decoder, body, step).value_or("refused"), Bytes(66'560, 'a'));
    EXPECT_EQ(decoder.trailer(), (HttpHeaders{{"x-amz-checksum-crc32c", "sOO8/Q=="}}));
  }
  for (const size_t changed : {size_t{1000}, body.find("sOO8")}) {
    ChunkDecoder decoder(signing);
    EXPECT_EQ(decode_all(decoder, Bytes(body).replace(changed, 1, "b"), 999).error().code, "SignatureDoesNotMatch");
  }
}

TEST(S3Chunks, ABodyThatIsCutOrMisframedIsRefused) {
  for (const BytesView body : {"3\r\nabc\r\n", "3\r\nab", "2\r\nabc\r\n0\r\n\r\n", "plain text\n", "-1\r\n"}) {
    ChunkDecoder decoder(std::nullopt);
    EXPECT_EQ(decode_all(decoder, body, 2).error().code, "IncompleteBody") << body;
  }
}

TEST(S3Forms, TheFileIsTheSameHoweverTheBodyIsCut) {
  const Bytes file = "one\r\n--boundar\r\n\r\ntwo";
  const Bytes body =
      "--boundary\r\nContent-Disposition: form-data; name=\"Key\"\r\n\r\na/b\r\n--boundary\r\n"
      "Content-Disposition: form-data; filename=\"f.txt\"; name=\"file\"\r\n\r\n" +
      file + "\r\n--boundary--\r\n";
  for (size_t step = 1; step <= body.size(); ++step) {
    FormDecoder decoder = FormDecoder::of_content_type("multipart/form-data; boundary=boundary").value();
    EXPECT_EQ(decode_all(decoder, body, step).value_or("refused"), file);
    EXPECT_EQ(decoder.fields(), (FormFields{{"key", "a/b"}}));
    EXPECT_EQ(decoder.file_name(), "f.txt");
  }
  FormDecoder cut = FormDecoder::of_content_type("multipart/form-data; boundary=boundary").value();
  EXPECT_FALSE(decode_all(cut, body.substr(0, body.size() - 10), 5));
}

TEST(S3Xml, TextComesBackAndHostileDocumentsAreRefused) {
  const std::string text = "a<&>\"\r\n ü";
  EXPECT_EQ(parse_document(XmlWriter("R").text("K", text).finish(), "R")->text_of("K"), text);
  EXPECT_EQ(parse_document("<s:R><!-- x --><K a='b'>&#252;<![CDATA[<]]></K><E/></s:R>", "R")->text_of("K"), "ü<");
  std::string deep;
  for (int i = 0; i < 100'000; ++i) deep += "<R>";
  for (const std::string& document :
       std::vector<std::string>{deep, "<!DOCTYPE R><R/>", "<R>&x;</R>", "<R></S>", "<S/>", "<R>", ""})
    EXPECT_EQ(parse_document(document, "R").error().code, "MalformedXML");
}

TEST(S3Digests, PartsAreKeptAsFarAsTheyFit) {
  Digests digests{.kind = ChecksumKind::sha256, .is_composite = true, .checksum = "c", .upload = "u"};
  const auto stored_with = [&](uint32_t count, uint64_t growth) {
    digests.part_count = count;
    digests.parts.clear();
    for (uint32_t i = 0; i < count; ++i)
      digests.parts.push_back({.bytes = (5 << 20) + i * growth, .checksum = fmt::format("{:32}", i)});
    EXPECT_LE(digests.encode().size(), Digests::encoded_bytes_max);
    return Digests::decode(digests.encode());
  };
  const Digests few = stored_with(100, 1);
  EXPECT_EQ(few, digests);
  EXPECT_EQ(stored_with(10'000, 0).parts, std::vector(10'000, Digests::Part{.bytes = 5 << 20}));
  EXPECT_TRUE(stored_with(10'000, 1).parts.empty());
}

TEST(S3Rules, ObjectsExpireAfterTheirDays) {
  const auto rules = LifecycleRule::parse(
      "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter><Prefix>p/</Prefix>"
      "</Filter><Expiration><Days>2</Days></Expiration></Rule></LifecycleConfiguration>");
  EXPECT_EQ(rules->at(0).prefix, "p/");
  EXPECT_EQ(rules->at(0).expired_before({72h / 1us}), WallTime{24h / 1us});
  EXPECT_EQ(
      LifecycleRule::parse("<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter><Owner/></Filter></Rule>"
                           "</LifecycleConfiguration>")
          .error()
          .code,
      "NotImplemented")
      << "without its filter the rule would remove too much";
}

TEST(S3Requests, TimesAreReadAndWritten) {
  const WallTime time{784'111'777'000'000};
  EXPECT_EQ(http_time(time), "Sun, 06 Nov 1994 08:49:37 GMT");
  EXPECT_EQ(parse_http_time(http_time(time)), time);
  EXPECT_EQ(parse_http_time("Sun, 06 Nov 1994 08:49:37 +0000"), time);
  EXPECT_EQ(parse_http_time("Sunday, 06-Nov-94 08:49:37 GMT"), time);
  EXPECT_EQ(parse_http_time("Friday, 08-Jan-27 01:54:16 GMT"), parse_basic_time("20270108T015416Z").value());
  EXPECT_EQ(parse_http_time("Sun Nov  6 08:49:37 1994"), time);
  EXPECT_EQ(parse_basic_time("19941106T084937Z"), time);
}

}  // namespace asterism::s3::codecs_test
