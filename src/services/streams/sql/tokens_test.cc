#include "services/streams/sql/tokens.h"

#include <gtest/gtest.h>

namespace asterism::streams::sql {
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

TEST(SqlTokens, CommasAndSemicolonsEndChains) {
  std::string list, statements, chain;
  for (size_t i = 0; i <= chained_tokens_max; ++i) {
    list += "(a + b), ";
    statements += "SELECT 1 UNION SELECT 2; ";
    chain += "1, 2 UNION SELECT ";
  }
  EXPECT_TRUE(check_tree_size(list).has_value());
  EXPECT_TRUE(check_tree_size(statements).has_value());
  EXPECT_EQ(check_tree_size(chain).error().state, sqlstate::statement_too_complex);
  EXPECT_EQ(check_tree_size(std::string(tokens_max + 1, ',')).error().state, sqlstate::program_limit_exceeded);
}

TEST(SqlTokens, RefusesOnlyListsOfAssignedColumns) {
  EXPECT_FALSE(check_tree_size("WITH w AS (UPDATE t SET (a, b) = (1, 2)) SELECT").has_value());
  EXPECT_TRUE(check_tree_size("UPDATE t SET a = 1 WHERE (a, b) = (1, 2)").has_value());
  EXPECT_TRUE(check_tree_size("SELECT 1, (a, b) = (1, 2)").has_value());
}

}  // namespace
}  // namespace asterism::streams::sql
