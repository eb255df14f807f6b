// Binds what is built from SELECTs: VALUES, set operations and subqueries.
#include "services/streams/sql/binder.h"
#include "services/streams/types/array.h"

namespace asterism::streams::sql {

namespace {

SqlResult<Rows> bind_values(Context& context, const Node& select, Enclosing enclosing) {
  const bool is_sorted = select["sortClause"] || select["limitCount"] || select["limitOffset"];
  Block block{
      .context = context, .enclosing = is_sorted ? enclosing.uncorrelated() : enclosing, .clause = {.name = "VALUES"}};
  const std::vector<Node> lists = select["valuesLists"].items();
  std::vector<Expressions> by_column(lists[0].items().size());
  if (by_column.size() > columns_max)
    return sql_error(sqlstate::too_many_columns, "VALUES lists can have at most {} entries", columns_max);
  for (const Node& list : lists) {
    TRY(Expressions row, bind_list(block, list));
    if (row.size() != by_column.size())
      return error_at(list.items()[0], sql_error(sqlstate::syntax_error, "VALUES lists must all be the same length"));
    for (size_t i = 0; i < row.size(); ++i) by_column[i].push_back(std::move(row[i]));
  }
  Rows rows;
  for (Expressions& values : by_column) {
    TRY(const Type type, unify(context, values, "VALUES"));
    rows.columns.push_back({.name = fmt::format("column{}", rows.columns.size() + 1), .type = type});
  }
  ValuesBuilder builder(block, types_of(rows.columns));
  if (!block.outer_values.empty()) builder.correlate(rows.correlation);
  for (size_t i = 0; i < lists.size(); ++i) {
    Expressions row;
    for (Expressions& values : by_column) row.push_back(std::move(values[i]));
    TRY_STATUS(builder.add(std::move(row)));
  }
  rows.at = builder.finish();
  return rows;
}

/// INTERSECT or EXCEPT of rows whose last column tells whether they come from the right side.
uint32_t compare_sides(Graph& graph, uint32_t both, bool is_intersection) {
  const uint32_t width = graph.width(both) - 1;
  const uint32_t groups = graph.aggregate(
      {.from = both,
       .keys = places_from(0, width),
       .calls = {{.kind = CallKind::bool_or, .column = width}, {.kind = CallKind::bool_and, .column = width}}});
  const Expression any_is_right = column_at(width, Type::boolean);
  const Expression all_are_right = column_at(width + 1, Type::boolean);
  Expressions conditions =
      is_intersection ? list_of(any_is_right, negated(all_are_right)) : list_of(negated(any_is_right));
  return graph.select(graph.filter(groups, std::move(conditions)), places_from(0, width));
}

bool is_bare_set_operation(const Node& select) {
  return select["larg"] && expect_only(select, {"op", "all", "larg", "rarg", "limitOption"});
}

SqlResult<Rows> bind_set_operation(Context& context, const Node& select, Enclosing enclosing) {
  // A chain of operations is a tree that grows to the left. It is walked in a loop, which takes no stack.
  std::vector<Node> chain{select};
  while (is_bare_set_operation(chain.back()["larg"])) chain.push_back(chain.back()["larg"]);
  TRY(Rows left, bind_query(context, chain.back()["larg"], enclosing.uncorrelated()));
  std::ranges::reverse(chain);
  for (const Node& operation : chain) {
    TRY(const Rows right, bind_query(context, operation["rarg"], enclosing.uncorrelated()));
    const std::vector<Node> targets = operation["rarg"]["targetList"].items();
    TRY(left, located(targets.empty() ? Node() : targets[0], combine_sides(context, operation, left, right)));
  }
  return left;
}

SqlResult<Rows> bind_query_body(Context& context, const Node& select, Enclosing enclosing) {
  TRY_STATUS(bind_with(context, select["withClause"], enclosing));
  if (!select["valuesLists"] && !select["larg"]) return bind_select(context, select, enclosing);
  TRY(Rows rows, (select["larg"] ? bind_set_operation : bind_values)(context, select, enclosing));
  return sort_and_limit(context, std::move(rows), select, enclosing);
}

/// The comparison of ANY or ALL for one row of the subquery.
SqlResult<Expression> bind_test(Block& block, const Node& link, const Columns& columns) {
  TRY(Expressions left, bind_row(block, link["testexpr"]));
  if (left.size() != columns.size())
    return sql_error(sqlstate::syntax_error, "subquery has too {} columns",
                     left.size() < columns.size() ? "many" : "few");
  Expressions right;
  for (const Column& column : columns) right.push_back(placeholder(Slot::inner, right.size(), column.type));
  TRY(const std::string_view name, link["operName"] ? built_in_name(link["operName"]) : "=");
  return compare_rows(block.context, name, std::move(left), std::move(right));
}

}  // namespace

SqlResult<Rows> bind_query(Context& context, const Node& select, Enclosing enclosing) {
  TRY_STATUS(
      expect_only(select, {"distinctClause", "targetList", "fromClause", "whereClause", "groupClause", "groupDistinct",
                           "havingClause", "windowClause", "valuesLists", "sortClause", "limitOffset", "limitCount",
                           "limitOption", "withClause", "op", "all", "larg", "rarg"}));
  if (context.query_depth == query_depth_max)
    return sql_error(sqlstate::statement_too_complex, "queries are nested more than {} deep", query_depth_max);
  const size_t outer_tables = context.common_tables.size();
  ++context.query_depth;
  SqlResult<Rows> rows = bind_query_body(context, select, enclosing);
  --context.query_depth;
  context.common_tables.resize(outer_tables);
  if (rows) TRY_STATUS(context.check_size());
  return rows;
}

SqlResult<Rows> combine_sides(Context& context, const Node& select, const Rows& left, const Rows& right) {
  const std::string_view name = select["op"].text().substr(std::string_view("SETOP_").size());
  if (left.columns.size() != right.columns.size())
    return sql_error(sqlstate::syntax_error, "each {} query must have the same number of columns", name);
  Rows rows;
  Expressions left_values, right_values;
  for (size_t i = 0; i < left.columns.size(); ++i) {
    Expressions pair = list_of(left.output(i), right.output(i));
    TRY(const Type type, unify(context, pair, name));
    rows.columns.push_back({.name = left.columns[i].name, .type = type});
    left_values.push_back(std::move(pair[0]));
    right_values.push_back(std::move(pair[1]));
  }
  Graph& graph = context.graph;
  const auto converted = [&](uint32_t side, Expressions values, bool is_right) {
    if (values != graph.columns(side)) side = graph.map(side, {}, std::move(values));
    if (name == "UNION") return side;
    // Each copy of a row gets a number, and then counts as a row of its own.
    if (select["all"])
      side = graph.top({.from = side, .partition = places_from(0, graph.width(side)), .is_numbered = true});
    return graph.extend(side, list_of(truth(is_right)));
  };
  rows.at = graph.unite(
      {converted(left.at, std::move(left_values), false), converted(right.at, std::move(right_values), true)});
  if (name != "UNION") rows.at = compare_sides(graph, rows.at, name == "INTERSECT");
  if (name == "UNION" && !select["all"]) rows.at = graph.distinct(rows.at);
  rows.at = graph.select(rows.at, places_from(0, rows.columns.size()));
  return rows;
}

SqlResult<Expression> bind_subquery(Block& block, const Node& link) {
  const std::string_view type = link["subLinkType"].text();
  if (!block.clause.allows_subqueries) return unsupported(link, fmt::format("a subquery in {}", block.clause.name));
  const bool is_list = type == "ARRAY_SUBLINK";
  const bool is_scalar = type == "EXPR_SUBLINK" || is_list;
  const bool is_all = type == "ALL_SUBLINK";
  const Enclosing enclosing{.block = &block, .use = is_scalar ? Enclosing::Use::value : Enclosing::Use::test};
  TRY(Rows rows, bind_query(block.context, link["subselect"], enclosing));
  if (is_scalar && rows.columns.size() != 1)
    return sql_error(sqlstate::syntax_error, "subquery must return only one column");

  if (is_list && is_array(rows.columns[0].type)) return several_dimensions();
  const Type result = is_list ? array_of(rows.columns[0].type) : is_scalar ? rows.columns[0].type : Type::boolean;
  Subquery subquery{.rows = std::move(rows), .position = link.position()};
  if (is_list) {
    subquery.form = Subquery::Form::array;
  } else if (type == "EXISTS_SUBLINK") {
    subquery.form = Subquery::Form::exists;
  } else if (!is_scalar) {
    subquery.form = Subquery::Form::any;
    TRY(subquery.test, bind_test(block, link, subquery.rows.columns));
    // A test holds for all rows if it fails for none.
    if (is_all) subquery.test = negated(std::move(*subquery.test));
  }
  block.subqueries.push_back(std::move(subquery));
  Expression value = placeholder(Slot::subquery, block.subqueries.size() - 1, result);
  return is_all ? negated(std::move(value)) : std::move(value);
}

void ValuesBuilder::correlate(Correlation& correlation) {
  correlated_.emplace(block_, block_.context.graph.unit()).correlate(correlation);
}

SqlStatus ValuesBuilder::add(Expressions row) {
  Context& context = block_.context;
  if (correlated_ || std::ranges::any_of(row, has_columns)) {
    Pipeline pipeline = correlated_ ? *correlated_ : Pipeline(block_, context.graph.unit());
    TRY_STATUS(pipeline.project(std::move(row)));
    computed_rows_.push_back(pipeline.rows());
    return {};
  }
  Row& values = constant_rows_.emplace_back();
  values.reserve(row.size());
  context.budget.spend(row.size() * sizeof(Value));
  for (Expression& value : row) {
    TRY(values.emplace_back(), constant_value(context, std::move(value), "VALUES"));
  }
  return {};
}

uint32_t ValuesBuilder::finish() {
  Graph& graph = block_.context.graph;
  if (!constant_rows_.empty()) computed_rows_.push_back(graph.values(std::move(constant_rows_), types_));
  return computed_rows_.size() == 1 ? computed_rows_[0] : graph.unite(computed_rows_);
}

}  // namespace asterism::streams::sql
