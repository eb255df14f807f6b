// Binds the queries of WITH, also recursive ones.
#include <set>

#include "services/streams/sql/binder.h"

namespace asterism::streams::sql {

namespace {

/// A recursion is computed anew for each later one that reads it.
constexpr size_t recursions_max = 8;

/// Whether the item of FROM has that table in a place where a join does not replace its rows by nulls.
bool joins_directly(Node item, std::string_view name) {
  for (; item.kind() == "JoinExpr"; item = item["larg"]) {
    const std::string_view type = item["jointype"].text();
    if ((type == "JOIN_INNER" || type == "JOIN_RIGHT") && joins_directly(item["rarg"], name)) return true;
    if (type != "JOIN_INNER" && type != "JOIN_LEFT") return false;
  }
  return item.kind() == "RangeVar" && !item["schemaname"] && item["relname"].text() == name;
}

/// A round gives the term only the new rows, so what it yields for a row must not depend on the other rows.
SqlStatus check_recursive_term(const Node& query, const Rows& term, const CommonTable& table) {
  const Node select = query["rarg"];
  const auto has_table = [&](const Node& item) { return joins_directly(item, table.name); };
  if (table.reads > 1 || select["withClause"] || std::ranges::none_of(select["fromClause"].items(), has_table))
    return sql_error(sqlstate::invalid_recursion,
                     "recursive reference to query \"{}\" must appear once, in the FROM clause of the recursive term, "
                     "and not within a subquery or the nullable side of an outer join",
                     table.name);
  if (term.combines_rows || (select["distinctClause"] && query["all"]))
    return sql_error(sqlstate::invalid_recursion,
                     "aggregates, window functions, DISTINCT and LIMIT are not allowed in a recursive term");
  return {};
}

SqlStatus name_common_table(const Node& item, Rows rows, CommonTable& table) {
  TRY_STATUS(rename_columns(rows.columns, item["aliascolnames"], fmt::format("WITH query \"{}\"", table.name)));
  table = {.name = table.name, .rows = rows.at, .columns = std::move(rows.columns), .order = rows.order};
  return {};
}

/// For a UNION in WITH RECURSIVE, whose right side may read Context::common_tables[index].
SqlStatus bind_recursion(Context& context, const Node& item, size_t index, Enclosing enclosing) {
  const Node query = item["ctequery"];
  TRY(const Rows first, bind_query(context, query["larg"], enclosing));
  const RelationId number = context.graph.plan.inputs.size();
  const Input own_rows{.relation = number, .part = Input::Part::recursion};
  const uint32_t scan = context.graph.scan(own_rows, types_of(first.columns));
  TRY_STATUS(name_common_table(item, {.at = scan, .columns = first.columns}, context.common_tables[index]));
  TRY(const Rows term, bind_query(context, query["rarg"], enclosing));
  TRY(Rows both, combine_sides(context, query, first, term));
  CommonTable& table = context.common_tables[index];
  if (table.reads == 0) return name_common_table(item, std::move(both), table);

  if (context.is_for_view()) return unsupported(item, "WITH RECURSIVE in a view", attach_hint);
  if (++context.recursion_count > recursions_max)
    return sql_error(sqlstate::statement_too_complex, "a statement has at most {} recursions", recursions_max);
  TRY_STATUS(check_recursive_term(query, term, table));
  for (size_t i = 0; i < both.columns.size(); ++i)
    if (both.columns[i].type != first.columns[i].type)
      return sql_error(sqlstate::datatype_mismatch,
                       "recursive query \"{}\" column {} has type {} in non-recursive term but type {} overall",
                       table.name, i + 1, name_of(first.columns[i].type), name_of(both.columns[i].type));
  // The recursion drops duplicates itself, because an aggregate may retract a row for one of another spelling.
  const auto* distinct = std::get_if<op::Aggregate>(&context.graph.plan.operators[both.at].does);
  return context.plan_recursion(number, distinct != nullptr ? distinct->from : both.at, !query["all"]);
}

SqlStatus bind_common_table(Context& context, const Node& item, size_t index, bool is_recursive, Enclosing enclosing) {
  const Node query = item["ctequery"];
  if (query.kind() != "SelectStmt") return unsupported(item, "a statement that writes in WITH");
  if (is_recursive && query["op"].text() == "SETOP_UNION" &&
      expect_only(query, {"op", "all", "larg", "rarg", "limitOption"}))
    return bind_recursion(context, item, index, enclosing);
  TRY(Rows rows, bind_query(context, query, enclosing));
  if (!is_recursive) context.common_tables.push_back({.name = std::string(item["ctename"].text())});
  return name_common_table(item, std::move(rows), context.common_tables[index]);
}

}  // namespace

SqlStatus bind_with(Context& context, const Node& clause, Enclosing enclosing) {
  const bool is_recursive = static_cast<bool>(clause["recursive"]);
  const std::vector<Node> items = clause["ctes"].items();
  size_t index = context.common_tables.size();
  std::set<std::string_view> names;
  for (const Node& item : items) {
    TRY_STATUS(expect_only(item, {"ctename", "aliascolnames", "ctematerialized", "ctequery"}));
    const std::string_view name = item["ctename"].text();
    if (!names.insert(name).second)
      return error_at(item,
                      sql_error(sqlstate::duplicate_alias, "WITH query name \"{}\" specified more than once", name));
    if (is_recursive) context.common_tables.push_back({.name = std::string(name), .is_bound = false});
  }
  for (const Node& item : items)
    TRY_STATUS(located(item, bind_common_table(context, item, index++, is_recursive, enclosing.uncorrelated())));
  return {};
}

}  // namespace asterism::streams::sql
