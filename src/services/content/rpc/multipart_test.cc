#include "services/content/rpc/multipart.h"

#include <gmock/gmock.h>

#include <random>

namespace asterism::content::multipart_test {

using rpc::MultipartDecoder;
using rpc::Part;
using Event = MultipartDecoder::Event;
using Parts = std::vector<std::pair<Part, Bytes>>;
using testing::HasSubstr;

/// Errors: also closed if the body is cut off.
Result<Parts> decoded(BytesView body, size_t piece_bytes = SIZE_MAX) {
  MultipartDecoder decoder("edge");
  Parts parts;
  while (true) {
    TRY(const Event event, decoder.next());
    if (event == Event::end) return parts;
    if (event == Event::part) parts.emplace_back(decoder.part(), "");
    if (event == Event::bytes) parts.back().second += decoder.bytes();
    if (event != Event::needs_input) continue;
    if (body.empty()) return fail(ErrorCode::closed, "cut off");
    decoder.feed(Bytes(body.substr(0, piece_bytes)));
    body.remove_prefix(std::min(piece_bytes, body.size()));
  }
}

Result<Part> part_with(const std::string& headers) {
  TRY(const Parts parts, decoded("--edge\r\n" + headers + "\r\n\r\nx\r\n--edge--"));
  return parts.at(0).first;
}

TEST(Multipart, FindsTheBoundary) {
  EXPECT_EQ(rpc::boundary_of("multipart/form-data; boundary=abc"), "abc");
  EXPECT_EQ(rpc::boundary_of(R"(Multipart/Form-Data;charset=utf-8; Boundary="a; \"b" )"), "a; \"b");
  for (const std::string type : {"", "text/plain; boundary=a", "multipart/form-data", "multipart/form-data; boundary="})
    EXPECT_FALSE(rpc::boundary_of(type)) << type;
  EXPECT_FALSE(rpc::boundary_of("multipart/form-data; boundary=" + std::string(201, 'a')));
}

TEST(Multipart, ReadsWhatKuboSendsInPiecesOfAnySize) {
  const Bytes body =
      "--edge\r\n"
      "Content-Disposition: form-data; name=\"file?mode=020000000755&mtime=-7\"; filename=\"a+b\"\r\n"
      "Content-Type: application/x-directory\r\n\r\n"
      "\r\n--edge\r\n"
      "Abspath-Encoded: %2Ftmp\r\n"
      "Content-Disposition: form-data; name=\"file?mode=040000644&mtime=9&mtime-nsecs=5\"; filename=\"a+b%2F%2B\"\r\n"
      "Content-Type: application/octet-stream\r\n\r\n"
      "\r\n--edg\r\r\n-\r\n--edge\r\n"
      "content-type: Application/Symlink; charset=utf-8\r\n\r\n"
      "../target\r\n--edge--\r\n";
  const Parts expected{
      {{.kind = Part::Kind::directory, .path = "a b", .attributes = {.mode = 0755, .mtime = Mtime{-7, 0}}}, ""},
      {{.path = "a b/+", .attributes = {.mode = 04644, .mtime = Mtime{9, 5}}}, "\r\n--edg\r\r\n-"},
      {{.kind = Part::Kind::symlink}, "../target"}};
  for (size_t piece = 1; piece <= body.size(); ++piece) EXPECT_TRUE(decoded(body, piece) == expected) << piece;
  for (size_t size = 0; size < body.size() - 2; ++size) EXPECT_FALSE(decoded(body.substr(0, size))) << size;
}

TEST(Multipart, Rfc2046_5_1_1_PreamblePaddingAndPartsWithoutHeadersOrBody) {
  const Parts expected{{{}, "one"}, {{}, ""}};
  EXPECT_TRUE(decoded("preamble\r\n--edge \t\r\n\r\none\r\n--edge\r\nA: b\r\n\r\n--edge--epilogue") == expected);
  EXPECT_TRUE(decoded("\r\n--edge--\r\n") == Parts());
}

TEST(Multipart, BodiesThatResembleTheDelimiterArriveUnchanged) {
  std::mt19937 random(1);
  for (int round = 0; round < 500; ++round) {
    Bytes content = "x";
    for (size_t i = random() % 20; i > 0; --i) content += Bytes("\r\n--edg").substr(0, random() % 8);
    const Result<Parts> parts = decoded("--edge\r\n\r\n" + content + "\r\n--edge--", 1 + random() % 30);
    ASSERT_TRUE(parts);
    EXPECT_EQ(parts->at(0).second, content);
  }
}

TEST(Multipart, KeepsANameThatIsNotEncoded) {
  EXPECT_EQ(part_with("Content-Disposition: form-data; filename=\"100% a;b\\c\"; name=file")->path, "100% a;b\\c");
}

TEST(Multipart, RefusesWhatItCannotRead) {
  EXPECT_THAT(part_with("no colon").error().message, HasSubstr("no colon"));
  EXPECT_THAT(part_with("Content-Transfer-Encoding: base64").error().message, HasSubstr("not supported"));
  EXPECT_THAT(part_with("Content-Disposition: a; name=\"f?mode=9\"").error().message, HasSubstr("no number"));
  EXPECT_THAT(part_with("Content-Disposition: a; name=\"f?mtime-nsecs=-1\"").error().message, HasSubstr("range"));
  EXPECT_THAT(decoded("--edge\r\n\r\n\r\n--edges\r\n\r\n").error().message, HasSubstr("within a part"));
  const Bytes endless = "--edge\r\nA: " + Bytes(MultipartDecoder::headers_bytes_max, 'a');
  EXPECT_EQ(decoded(endless, 1).error().code, ErrorCode::too_large);
}

TEST(Multipart, ModesSurviveTheFormOfGo) {
  EXPECT_EQ(rpc::go_mode_of(07001), 1u << 23 | 1u << 22 | 1u << 20 | 1u);
  for (uint32_t mode = 0; mode <= 07777; ++mode) ASSERT_EQ(rpc::unix_mode_of(rpc::go_mode_of(mode)), mode);
}

}  // namespace asterism::content::multipart_test
