#include "engine/runtime/real/text_decoder.h"

#include <gtest/gtest.h>

namespace asterism {
namespace {

std::string decode(const std::string& encoding, const Bytes& text, size_t piece) {
  auto decoder = TextDecoder::create(encoding);
  if (!decoder) return decoder.error().message;
  Bytes out;
  for (size_t at = 0;; at += piece) {
    const bool last = at >= text.size();
    const auto part = decoder->decode(last ? Bytes() : text.substr(at, piece), last);
    if (!part) return "!" + part.error().message;
    out += *part;
    if (last) return out;
  }
}

TEST(TextDecoder, DecodesPieceByPiece) {
  const Bytes little("\xFF\xFE\xC5\0s\0a\0=\xD8\0\xDE\n\0", 14);
  EXPECT_EQ(marked_encoding(little), "UTF-16LE");
  for (size_t piece : {size_t{1}, size_t{3}, size_t{100}}) {
    EXPECT_EQ(decode("UTF-16LE", little, piece), std::string(byte_order_mark) + "Åsa😀\n");
    EXPECT_EQ(decode("windows-1252", "\xC5sa \x80", piece), "Åsa €");
    EXPECT_EQ(decode("utf-8", "\xC5sa", piece), "\xC5sa") << "the caller can give a better error";
    EXPECT_EQ(decode("UTF-16LE", Bytes("a\0b", 3), piece), "!byte 3 of the text, 0x62, is no UTF-16LE");
  }
  EXPECT_FALSE(TextDecoder::create("no-such-encoding"));
}

TEST(TextDecoder, FindsEncodings) {
  EXPECT_EQ(marked_encoding("\xEF\xBB\xBFid"), "UTF-8");
  EXPECT_EQ(marked_encoding(Bytes("\xFE\xFF\0i", 4)), "UTF-16BE");
  EXPECT_EQ(marked_encoding("id"), "");
  EXPECT_EQ(unmarked_encoding(Bytes("i\0d\0\n\0", 6)), "UTF-16LE");
  EXPECT_EQ(unmarked_encoding(Bytes("\0i\0d\0\n", 6)), "UTF-16BE");
  EXPECT_EQ(unmarked_encoding("id,Åsa\n"), "");
}

}  // namespace
}  // namespace asterism
