#include "front/sql/syntax_tree.h"

#include <gtest/gtest.h>

namespace asterism::postgres_sql {
namespace {

std::string repeated(std::string_view part, size_t count) {
  std::string text;
  for (size_t i = 0; i < count; ++i) text += part;
  return text;
}

std::string_view state_of_check(std::string_view text) {
  const auto checked = check_tree_size(text);
  return checked ? "" : checked.error().state;
}

TEST(TreeSize, ListsAreNoChains) {
  for (const char* item : {"1,", "(a + b),", "a = 1 OR ", "a BETWEEN 1 AND 2 AND ", "1 UNION SELECT 2; SELECT ",
                           "'(((',", "CASE WHEN a THEN 1 END,"})
    EXPECT_EQ(state_of_check("SELECT " + repeated(item, chained_tokens_max + 1) + "1"), "") << item;
  EXPECT_EQ(state_of_check("SELECT CASE" + repeated(" WHEN a = 1 THEN 2", chained_tokens_max) + " END"), "");
  EXPECT_EQ(state_of_check(std::string(tokens_max + 1, ',')), "54000");
}

TEST(TreeSize, NoWordHidesAChain) {
  for (const char* link : {"(", "1+", "not ", "1,2 union select ", "case when 1 then ", "CASE WHEN a OR b THEN 1 END+",
                           "t.or+", "t.when+", "f(t.end, 1)+", "(SELECT 1 end, 2)+", "(SELECT 1 case, 2)+",
                           "CASE WHEN t.end OR b THEN 1 END+", "a BETWEEN 1 AND 2 IS TRUE ", "a JOIN b ON c AND "})
    EXPECT_EQ(state_of_check("SELECT " + repeated(link, chained_tokens_max) + "1"), "54001") << link;
  const std::string unions = repeated(" UNION SELECT 1, 2", 1000);
  EXPECT_EQ(state_of_check("SELECT 1" + repeated(" case" + unions + " end UNION SELECT 1", 20)), "54001");
  for (const char* end : {"", "; SELECT 1"})
    EXPECT_EQ(state_of_check("SELECT 1" + repeated(" case" + unions, 20) + end), "54001");
}

TEST(TreeSize, CountsWhatAListOfAssignedColumnsRepeats) {
  const std::string list = "(" + repeated("1, ", repeated_tokens_max) + "1)";
  for (const char* before : {"", "ROW", "1 IS DISTINCT FROM ", "a OR "})
    EXPECT_EQ(state_of_check("UPDATE t SET (a, b) = " + (before + list)), "54000") << before;
  for (const char* between : {", c = ", " WHERE c IN ", " FROM f", " RETURNING ", "; SELECT "})
    EXPECT_EQ(state_of_check("UPDATE t SET (a, b) = (1, 2)" + (between + list)), "") << between;
  EXPECT_EQ(state_of_check("SELECT 1, (a, b) = " + list), "");
  const auto nested = [](size_t depth) {
    return repeated("UPDATE t SET (a, b) = (WITH w AS (", depth) + "SELECT" + repeated(") SELECT 1, 2)", depth);
  };
  EXPECT_EQ(state_of_check(nested(3)), "");
  EXPECT_EQ(state_of_check(nested(40)), "54000");
}

TEST(SyntaxTree, TheLongestChainsThatPassTheCheckFitTheStack) {
  for (const char* link : {" ISNULL", " UNION SELECT 1, 2"}) {
    const std::string text = "SELECT 1" + repeated(link, chained_tokens_max - 10);
    ASSERT_EQ(state_of_check(text), "");
    EXPECT_EQ(parse_text(text).error().state, "54001");
  }
}

TEST(SyntaxTree, ACommentMayStandBetweenAnyTokens) {
  for (const char* text :
       {"SELECT 1 NOT -- why\n IN (2)", "SELECT 'a' NOT /* é /* */ */ LIKE 'b'", "SELECT 'a' -- c\n'b'",
        "SELECT 1 ORDER BY 1 NULLS/**/LAST", "SELECT now()::timestamp WITH -- c\r\n TIME ZONE"})
    EXPECT_EQ(parse_text(text).value().at(0).text, text);
  EXPECT_EQ(parse_text("SELECT 1 /* open").error().state, "42601");
  EXPECT_EQ(parse_text("SELECT 'é' /* éé */ )").error().character, 21);
}

TEST(SyntaxTree, StatementsKnowTheirTextsAndIntegers) {
  const std::vector<ParsedStatement> statements = parse_text("SELECT 1; SELECT -(5), 0").value();
  ASSERT_EQ(statements.size(), 2U);
  EXPECT_EQ(statements[1].text, " SELECT -(5), 0");
  const std::vector<Node> targets = statements[1].root["targetList"].items();
  EXPECT_EQ(statements[1].place_of(targets[0]), 8U);
  EXPECT_EQ(targets[0]["val"].integer_constant(), -5);
  EXPECT_EQ(targets[1]["val"].integer_constant(), 0);
  EXPECT_FALSE(parse_text(" -- nothing").value().at(0).root);
  EXPECT_EQ(parse_text("SELECT 'é' FORM t").error().character, 17);
}

}  // namespace
}  // namespace asterism::postgres_sql
