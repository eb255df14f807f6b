#include "services/streams/cli/sql_script.h"

#include <gtest/gtest.h>

namespace asterism {
namespace {

using SqlTexts = std::vector<std::string>;

/// Feeds the script in parts of `step` bytes.
SqlTexts sql_pieces_of(std::string_view text, size_t step) {
  SqlScript script;
  SqlTexts pieces;
  for (size_t at = 0; at < text.size(); at += step) {
    script.feed(text.substr(at, step));
    while (const auto piece = script.next(at + step >= text.size())) pieces.push_back(piece->text);
  }
  return pieces;
}

TEST(SqlScript, CutsAtTheSamePlacesHoweverTheTextArrives) {
  const SqlTexts pieces{"SELECT ';''', \";\", E'\\';';",
                        "SELECT $a$;$$;$a$ /* ; /* ; */ ; */ -- ;\n;",
                        "\\d it's",
                        "begin; SELECT CASE WHEN a THEN 1 END; ROLLBACK TO s; COMMIT AND CHAIN; END AND NO CHAIN;",
                        "COMMIT;",
                        "START TRANSACTION; SELECT 1"};
  std::string text;
  for (const std::string& piece : pieces) text += "\n; -- ;\n" + piece;
  for (size_t step = 1; step <= text.size(); ++step) EXPECT_EQ(sql_pieces_of(text, step), pieces) << step;
}

TEST(SqlScript, CountsLinesAndKnowsWhatIsOpen) {
  SqlScript script;
  script.feed("\nSELECT\n1; -- one\n\nSELECT 2; /* open\n");
  EXPECT_EQ(script.next(false).value_or(SqlPiece()).line, 2u);
  EXPECT_FALSE(script.is_idle());
  EXPECT_EQ(script.next(false).value_or(SqlPiece()).line, 5u);
  EXPECT_FALSE(script.is_idle());
  script.feed("*/;\n");
  EXPECT_TRUE(script.is_idle());
}

TEST(SqlScript, FindsTheViewThatAStatementWaitsFor) {
  const auto name = [](std::string_view text) { return view_wait_of(text).value_or(SqlViewWait()).name; };
  EXPECT_EQ(name("create materialized view if not exists public.Sums AS SELECT 1"), "sums");
  EXPECT_EQ(name("REFRESH MATERIALIZED VIEW CONCURRENTLY \"A\"\"b\";"), "A\"b");
  EXPECT_EQ(name("CREATE VIEW sums AS SELECT 1"), "");
  EXPECT_EQ(catalog_name(R"("""A.b""")"), "\"A.b\"");
}

TEST(SqlScript, FollowsOnlyWhatReads) {
  EXPECT_EQ(followed_query("public.sums"), "SELECT * FROM public.sums");
  EXPECT_EQ(followed_query("SELECT 'delete';"), "SELECT 'delete';");
  for (const char* text : {"", "DELETE FROM t", "SELECT 1; DROP TABLE t", "WITH a AS (SELECT 1) DELETE FROM t"})
    EXPECT_EQ(followed_query(text), std::nullopt) << text;
}

}  // namespace
}  // namespace asterism
