#include "engine/base/utf8.h"

#include <gtest/gtest.h>

#include <string>

namespace asterism {
namespace utf8_test {

using namespace std::string_literals;

TEST(Utf8, KnowsWellFormedText) {
  // The first and the last of each length, and the neighbours of the surrogates.
  for (const std::string& text : {"\0"s, "\x7f"s, "\xc2\x80"s, "\xdf\xbf"s, "\xe0\xa0\x80"s, "\xed\x9f\xbf"s,
                                  "\xee\x80\x80"s, "\xef\xbf\xbf"s, "\xf0\x90\x80\x80"s, "\xf4\x8f\xbf\xbf"s}) {
    EXPECT_TRUE(is_utf8(text));
    for (size_t before = 0; before < 18; ++before) {
      EXPECT_TRUE(is_utf8(std::string(before, 'a') + text + "behind it")) << before;
      if (text.size() > 1) EXPECT_FALSE(is_utf8(std::string(before, 'a') + text.substr(0, text.size() - 1))) << before;
    }
  }
  EXPECT_TRUE(is_utf8(""));
}

TEST(Utf8, RefusesWhatIsNot) {
  for (const std::string& text :
       {"\x80"s, "\xbf"s, "\xc0\xaf"s, "\xc1\xbf"s, "\xe0\x9f\xbf"s, "\xed\xa0\x80"s, "\xf0\x8f\xbf\xbf"s,
        "\xf4\x90\x80\x80"s, "\xf5\x80\x80\x80"s, "\xff"s, "\xc2z"s, "\xe2\x82z"s, "\xf0\x90\x80z"s})
    for (size_t before = 0; before < 18; ++before)
      EXPECT_FALSE(is_utf8(std::string(before, 'a') + text + "behind it")) << before;
}

TEST(Utf8, ReplacesWhatIsNoCharacter) {
  EXPECT_EQ(to_utf8("gr\xc3\xbc\xc3\x9f"), "gr\xc3\xbc\xc3\x9f");
  EXPECT_EQ(to_utf8("gr\xfc\xdf an \xe2\x82"), "gr\xef\xbf\xbd\xef\xbf\xbd an \xef\xbf\xbd\xef\xbf\xbd");
  EXPECT_EQ(to_utf8(""), "");
}

TEST(Utf8, CutsBetweenCharacters) {
  const std::string text = "a\xc3\xa4\xe2\x82\xac\xf0\x9f\x8c\x9fz";  // of 1, 2, 3, 4 and 1 bytes
  const size_t expected[] = {0, 1, 1, 3, 3, 3, 6, 6, 6, 6, 10, 11, 11};
  for (size_t bytes = 0; bytes < std::size(expected); ++bytes)
    EXPECT_EQ(cut_utf8(text, bytes), text.substr(0, expected[bytes])) << bytes;
  EXPECT_EQ(cut_utf8(std::string(9, '\x80'), 5).size(), 2);
}

TEST(Utf8, CodePointsAreWrittenCountedAndRead) {
  Bytes text;
  for (const uint32_t code_point : {0x61U, 0xe4U, 0x20acU, from_surrogates(0xd83c, 0xdf1f)})
    append_code_point(text, code_point);
  EXPECT_EQ(text, "aä€🌟");
  EXPECT_EQ(count_characters(text), 4);
  EXPECT_EQ(first_characters(text, 2), from_latin1("a\xe4"));
  append_code_point(text, 0xd83c);
  BytesView rest = text;
  for (const int32_t expected : {0x61, 0xe4, 0x20ac, 0x1f31f, -1, -1, -1})
    EXPECT_EQ(take_code_point(rest).value, expected);
  EXPECT_EQ(rest, "");
}

}  // namespace utf8_test
}  // namespace asterism
