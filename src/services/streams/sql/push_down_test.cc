#include <random>

#include "services/streams/sql/test_tables.h"

namespace asterism::streams {
namespace {

using SqlPushDown = TestTables;

/// Random queries with the columns a and b. A "|" marks the end of each subquery in FROM.
class RandomQueries {
 public:
  explicit RandomQueries(uint32_t seed) : random_(seed) {}

  /// In a form, Q stands for a query and C for a condition; keywords are in lower case.
  std::string expand(std::string_view form, int depth) {
    std::string sql;
    for (const char c : form) {
      if (c == 'Q')
        sql += expand(depth < 3 ? pick(queries) : pick(tables), depth + 1);
      else if (c == 'C')
        sql += expand(pick(conditions), depth + 1);
      else
        sql += c;
    }
    return sql;
  }

 private:
  static constexpr std::string_view tables[] = {"select a, b / 10 b from t", "select a, d / 100 b from u"};
  static constexpr std::string_view queries[] = {
      "select a, b from (Q|) s where C",
      "select b a, coalesce(a, 2) b from (Q|) s",
      "select a, count(*) b from (Q|) s group by a",
      "select max(a) a, count(b) b from (Q|) s",
      "select distinct on (a) a, b from (Q|) s order by a, b",
      "select a, row_number() over (partition by a order by b) b from (Q|) s",
      "(Q) union all (Q)",
      "(Q) except (Q)",
      "select a, b from (Q|) x (a, c), (Q|) y (d, b) where c = d and C",
      "select a, b from (Q|) x (a, c) left join (Q|) y (d, b) on c = d and a < 3 and b > 1",
      "select a, b from (Q|) x full join (Q|) y using (a, b)",
  };
  static constexpr std::string_view conditions[] = {
      "a = 2",
      "b <= 1",
      "b = 2",
      "a is null",
      "b is not null",
      "a < b",
      "(a > 1 and b < 3)",
      "a is not distinct from b",
      "false",
      "b in (select z.a from t z)",
      "(select count(*) from u z (p, q) where p = a) < b",
  };

  std::string_view pick(std::span<const std::string_view> forms) { return forms[random_() % forms.size()]; }

  std::mt19937 random_;
};

std::string with_subquery_ends(std::string_view sql, std::string_view end) {
  std::string result;
  for (const char c : sql) result += c == '|' ? std::string(end) : std::string(1, c);
  return result;
}

TEST_F(SqlPushDown, KeepsTheResult) {
  size_t with_rows = 0;
  for (uint32_t seed = 0; seed < 500; ++seed) {
    const std::string sql = RandomQueries(seed).expand("select * from (Q|) s where C", 0);
    // No condition moves below a LIMIT.
    const std::string expected = database.run(with_subquery_ends(sql, " limit 1000000"));
    ASSERT_FALSE(expected.starts_with("error")) << sql;
    EXPECT_EQ(database.run(with_subquery_ends(sql, "")), expected) << sql;
    with_rows += expected.empty() ? 0 : 1;
  }
  EXPECT_GT(with_rows, 100);
}

TEST_F(SqlPushDown, GuardsStayBeforeWhatTheyGuard) {
  check("SELECT * FROM (SELECT a FROM t WHERE a <> 1) s WHERE 2 / (a - 1) = 2", "2");
  check("SELECT * FROM (SELECT 2 / (a - 1) q FROM t WHERE a <> 1) s WHERE q = 2", "2");
  check("SELECT d FROM t, u WHERE t.a <> 1 AND 4 / (t.a - 1) = u.a", "200; 300; 400");
}

}  // namespace
}  // namespace asterism::streams
