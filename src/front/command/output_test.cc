// Texts, tables and times as commands show and read them.
#include <gtest/gtest.h>

#include "front/command/last_name.h"
#include "front/command/printable.h"
#include "front/command/since.h"
#include "front/command/table_text.h"

namespace asterism::output_test {

TEST(Printable, EscapesWhatCouldSteerATerminal) {
  EXPECT_EQ(printable("a\n\x1b[2J\xff\u202e ü"), "a\\n\\x1b[2J\\xff\\u202e ü");
  EXPECT_EQ(printable_paragraph("a\nb\r"), "a\nb\\r");
}

TEST(Printable, ChangesNothingTheSecondTime) {
  std::string all;
  for (int byte = 0; byte < 256; ++byte) all += static_cast<char>(byte);
  EXPECT_EQ(printable(printable(all)), printable(all));
}

TEST(TableText, ItsLinesAreEquallyWideOnATerminal) {
  TableText table({{.name = "name"}, {.name = "n", .right = true}}, false);
  const std::vector<std::vector<TableCell>> rows{{{"日本語です"}, {"1"}}, {{"e\u0301"}, {"1000"}}};
  table.measure(rows);
  EXPECT_EQ(text_width("日本"), 4U);
  EXPECT_EQ(text_width("e\u0301"), 1U);
  EXPECT_EQ(text_width(table.row(rows[0])), text_width(table.row(rows[1])));
}

TEST(Since, TakesAnAgeOrATime) {
  constexpr int64_t second_us = 1'000'000, now_us = 1'000'000 * second_us;
  EXPECT_EQ(parse_since("90s", now_us), now_us - 90 * second_us);
  EXPECT_EQ(parse_since("2d", now_us), now_us - 2 * 86'400 * second_us);
  EXPECT_EQ(parse_since("1970-01-01 01:00+01", now_us), 0);
  for (const char* wrong : {"", "5", "5x", "-5m", "5mm", "99999999999999999999d"})
    EXPECT_EQ(parse_since(wrong, now_us), std::nullopt) << wrong;
}

TEST(LastName, IgnoresSlashesAtTheEnd) {
  EXPECT_EQ(last_name("/a/b/c/"), "c");
  EXPECT_EQ(last_name("c"), "c");
}

}  // namespace asterism::output_test
