#include "services/databases/shards/routing/tokens.h"

#include <gtest/gtest.h>

#include "services/databases/protocol/sql_words.h"
#include "services/databases/shards/routing/layout.h"

namespace asterism::databases::shards::tokens_test {

std::string split(std::string_view text) {
  std::string joined;
  Tokens tokens(text);
  for (std::string_view token = tokens.next(); !token.empty(); token = tokens.next()) joined.append(token).append("|");
  return joined;
}

TEST(Tokens, NoSeparatorCountsWithinAStringOrAComment) {
  EXPECT_EQ(split("a$1,'it''s;)' \"x\"\";\""), "a$1|,|'it''s;)'|\"x\"\";\"|");
  EXPECT_EQ(split(R"('\';e'\';')"), R"('\'|;|e'\';'|)");
  EXPECT_EQ(split("E'a'\n'\\';';"), "E'a'\n'\\';'|;|");
  EXPECT_EQ(split("$12,$$;$$ $a$ $$; $a$ü"), "$12|,|$$;$$|$a$ $$; $a$|ü|");
  EXPECT_EQ(split("a/* ; /* ; */ ; */b--;\rc<=1"), "a|b|c|<|=|1|");
}

TEST(Tokens, StayWithinATextThatIsCutAnywhere) {
  const std::string whole = "select E'\\'' /* /**/ */ $x$ $x$, \"a\"\"\" -- z";
  for (size_t size = 0; size <= whole.size(); ++size) {
    Tokens tokens(std::string_view(whole).substr(0, size));
    while (!tokens.next().empty()) ASSERT_LE(tokens.end(), size);
    EXPECT_EQ(tokens.end(), size);
  }
}

TEST(Tokens, DepthGrowsWithNestingAndChainsButNotWithLists) {
  const auto depth = [](std::string_view repeated) {
    std::string text = "select ";
    for (int i = 0; i < 1000; ++i) text += repeated;
    return estimate_depth(text + "1");
  };
  for (const char* flat : {"1,", "(1,2),", "a=1 or ", "1;select ", "'(((',"}) EXPECT_LT(depth(flat), 20U) << flat;
  for (const char* deep : {"(", "1+", "not ", "1,2 union select ", "case when 1 then "})
    EXPECT_GE(depth(deep), 1000U) << deep;
}

TEST(SqlWords, CommentsBetweenThemAreSkipped) {
  std::string_view rest = " /* a /* b */ */Create--x\n\tDATABASE\"q\"";
  EXPECT_TRUE(databases::is_keyword(take_sql_word(rest), "create"));
  EXPECT_EQ(take_sql_word(rest), "DATABASE");
  EXPECT_EQ(take_sql_word(rest), "");
  EXPECT_EQ(rest, "\"q\"");
  rest = "/* drop";
  EXPECT_EQ(take_sql_word(rest), "");
}

TEST(Layouts, FindATableUnlessTheSearchPathWouldDecide) {
  const Layout layout = Layout::parse(R"({"version": 3,
      "shards": [{"modulus": 2, "remainder": 0}, {"modulus": 4, "remainder": 1}, {"modulus": 4, "remainder": 3}],
      "tables": [{"schema": "a", "name": "t", "kind": "distributed", "key": "id", "type": "uuid"},
                 {"schema": "b", "name": "t", "kind": "local"}, {"schema": "a", "name": "r", "kind": "reference"}]})")
                            .value();
  EXPECT_EQ(layout.find("a", "t").value()->key_kind, KeyKind::uuid);
  EXPECT_EQ(layout.find("b", "t").value(), nullptr);
  EXPECT_EQ(layout.find("", "r").value()->kind, Table::Kind::reference);
  EXPECT_EQ(layout.find("b", "r").value(), nullptr);
  EXPECT_FALSE(layout.find("", "t"));
  EXPECT_EQ(layout.map.shard_of(6), 0U);
  EXPECT_EQ(layout.map.shard_of(5), 1U);
  EXPECT_EQ(layout.map.shard_of(7), 2U);
  for (const char* json : {"", "{", "[]", R"({"version": 1, "shards": []})"}) EXPECT_FALSE(Layout::parse(json)) << json;
}

}  // namespace asterism::databases::shards::tokens_test
