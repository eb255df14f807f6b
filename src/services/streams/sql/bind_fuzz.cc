#include "services/streams/sql/test_database.h"

/// Any text is parsed and bound without a crash, and each plan is valid. Random bytes are seldom SQL, so most inputs
/// choose their way through a small grammar.
using namespace asterism;
using namespace asterism::streams;

namespace {

/// In a form, @S stands for a statement, @Q for a query, @F for an item of FROM, @C for a condition and @N for a
/// number. The first form of each ends the recursion.
const std::map<char, std::vector<std::string_view>> grammar = {
    {'S',
     {"@Q", "EXPLAIN @Q", "CREATE MATERIALIZED VIEW m AS @Q", "DELETE FROM t WHERE @C RETURNING @N",
      "UPDATE t SET b = @N WHERE @C", "INSERT INTO t (a, b) @Q ON CONFLICT DO NOTHING",
      "INSERT INTO t VALUES (1, 2) ON CONFLICT (a) DO UPDATE SET b = @N", "SELECT @N FROM changes(t) WHERE @C"}},
    {'Q',
     {"SELECT a, b FROM t", "SELECT @N a, @N b FROM @F WHERE @C", "SELECT a, @N b FROM @F GROUP BY 1 HAVING @C",
      "SELECT max(@N) a, count(*) FILTER (WHERE @C) b FROM @F", "SELECT DISTINCT @N a, b FROM @F ORDER BY 1",
      "SELECT DISTINCT ON (@N) a, b FROM @F", "SELECT a, b FROM @F ORDER BY @N LIMIT 2", "(@Q) UNION ALL (@Q)",
      "(@Q) EXCEPT (@Q)", "WITH t AS (@Q) (@Q)", "SELECT @N a, @N b",
      "SELECT a, row_number() OVER (PARTITION BY @N ORDER BY @N) b FROM @F"}},
    {'F',
     {"t", "(@Q) t", "(@Q) u", "(VALUES (@N, @N)) u (a, b)", "t, (@Q) v (c, d)", "@F LEFT JOIN (@Q) w (c, d) ON c = @N",
      "@F FULL JOIN (@Q) x (c, d) ON @C", "(@F NATURAL RIGHT JOIN (@Q) y) t"}},
    {'C',
     {"a = 1", "@N = @N", "@N <= @N", "(@C AND @C)", "(@C OR NOT @C)", "@N IN (1, @N, NULL)", "EXISTS (@Q)",
      "(@N, @N) NOT IN (@Q)", "@N > ALL (SELECT @N FROM @F WHERE @C)", "@N BETWEEN @N AND @N", "@N = ANY ($2)",
      "@N IS NOT DISTINCT FROM @N"}},
    {'N',
     {"a", "b", "t.a", "1", "0", "NULL", "$1", "2.5", "(@N / @N)", "(@N)::int8", "coalesce(@N, @N)", "sum(@N)",
      "CASE WHEN @C THEN @N END", "(SELECT @N FROM @F WHERE @C)", "(SELECT count(*) FROM t u WHERE u.b < @N)"}},
};

void expand_form(std::string_view form, std::string_view& choices, std::string& sql) {
  for (size_t i = 0; i < form.size(); ++i) {
    if (form[i] != '@') {
      sql += form[i];
      continue;
    }
    const std::vector<std::string_view>& forms = grammar.at(form[++i]);
    const size_t choice = choices.empty() ? 0 : static_cast<uint8_t>(choices[0]) % forms.size();
    choices.remove_prefix(choices.empty() ? 0 : 1);
    expand_form(forms[choice], choices, sql);
  }
}

void check_statement(std::string_view sql) {
  TestDatabase database;
  ASSERT(database.run("CREATE TABLE t (a int PRIMARY KEY, b int DEFAULT 1)").empty());
  Parameters parameters;
  const SqlResult<Statement> bound = database.prepare(sql, parameters);
  if (!bound) return;
  if (const auto* select = std::get_if<statement::Select>(&*bound)) ASSERT(check_plan(select->query.plan).has_value());
  if (const auto* write = std::get_if<statement::Write>(&*bound)) ASSERT(check_plan(write->query.plan).has_value());
  const auto* create = std::get_if<statement::Create>(&*bound);
  if (create != nullptr && create->relation.plan != nullptr) ASSERT(check_plan(*create->relation.plan).has_value());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  constexpr size_t choices_max = 32;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  check_statement(text);
  std::string_view choices = text.substr(0, choices_max);
  std::string sql;
  expand_form("@S", choices, sql);
  check_statement(sql);
  return 0;
}
