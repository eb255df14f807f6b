#include "front/sql/tokens.h"

#include <fmt/core.h>
#include <gtest/gtest.h>

namespace asterism::postgres_sql {
namespace {

std::string split(std::string_view text) {
  std::string result;
  Tokens tokens(text);
  for (std::string_view token = tokens.next(); !token.empty(); token = tokens.next())
    result += fmt::format("<{}>", token);
  return result;
}

TEST(SqlTokens, SplitsWordsAndNumbers) {
  EXPECT_EQ(split("a1$b+é 1.5e3,$12"), "<a1$b><+><é><1.5e3><,><$12>");
  EXPECT_EQ(split("1e5$$a$$"), "<1e5><$$a$$>");
  EXPECT_EQ(split(" \t\r\n"), "");
}

TEST(SqlTokens, SkipsComments) {
  EXPECT_EQ(split("a--b\rc"), "<a><c>");
  EXPECT_EQ(split("a/* /* b */ c */d"), "<a><d>");
  EXPECT_EQ(split("a/*/ b */c"), "<a><c>");
  EXPECT_EQ(split("a+/* b"), "<a><+>");
}

TEST(SqlTokens, KeepsQuotedTextsWhole) {
  EXPECT_EQ(split("'a''--' \"b\"\" c\""), "<'a''--'><\"b\"\" c\">");
  EXPECT_EQ(split("'\\' a"), "<'\\'><a>");
  EXPECT_EQ(split("e'\\' a' b"), "<e'\\' a'><b>");
  EXPECT_EQ(split("date'\\' a"), "<date><'\\'><a>");
  EXPECT_EQ(split("$x$ $$ $y$ $x$ a"), "<$x$ $$ $y$ $x$><a>");
}

TEST(SqlTokens, EndsWithTheText) {
  for (const char* text : {"'a", "E'\\", "\"", "$a$ b", "$"}) EXPECT_EQ(split(text), fmt::format("<{}>", text));
}

TEST(SqlTokens, ContinuesAStringWithEscapesOnlyOnALaterLine) {
  EXPECT_EQ(split("E'a'\n'\\';';"), "<E'a'\n'\\';'><;>");
  EXPECT_EQ(split("E'a' '\\';"), "<E'a'><'\\'><;>");
}

TEST(SqlTokens, StayWithinATextThatIsCutAnywhere) {
  const std::string whole = "select E'\\'' /* /**/ */ $x$ $x$, \"a\"\"\" -- z";
  for (size_t size = 0; size <= whole.size(); ++size) {
    Tokens tokens(std::string_view(whole).substr(0, size));
    while (!tokens.next().empty()) ASSERT_LE(tokens.end(), size);
    EXPECT_EQ(tokens.end(), size);
  }
}

TEST(SqlTokens, SkipsAllKeywordsOrNone) {
  Tokens tokens(" /* a /* b */ */Create--x\n\tDATABASE\"q\"");
  EXPECT_FALSE(tokens.skip({"create", "table"}));
  EXPECT_TRUE(tokens.skip({"create", "database"}));
  EXPECT_EQ(tokens.next(), "\"q\"");
}

TEST(SqlTokens, NamesAreFoldedOrUnquoted) {
  EXPECT_EQ(name_in_token("Größe$1"), "größe$1");
  EXPECT_EQ(name_in_token(in_quotes("\"A.b\"", '"')), "\"A.b\"");
  for (const char* other : {"", "1", ";", "'a'", "e'a'", "\"a", "\"a\"\""}) EXPECT_FALSE(name_in_token(other)) << other;
}

}  // namespace
}  // namespace asterism::postgres_sql
