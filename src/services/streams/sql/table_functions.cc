// The functions of the FROM clause: generate_series, errors, late_rows and changes. Those of time are in windows.cc.
#include "services/streams/sql/table_functions.h"

#include "services/streams/dataflow/dataflow.h"
#include "services/streams/dataflow/timed.h"
#include "services/streams/sql/windows.h"

namespace asterism::streams::sql {

namespace {

constexpr size_t series_rows_max = 1'000'000;
/// A view's plan is stored with its rows.
constexpr size_t stored_series_rows_max = 10'000;

}  // namespace

SqlResult<TableCall> table_call_of(const Node& item) {
  TRY_STATUS(expect_only(item, {"functions", "alias"}));
  const Node call = item["functions"].items()[0].items()[0];
  if (call.kind() != "FuncCall") return unsupported(call, "this expression in FROM");
  TRY_STATUS(expect_only(call, {"funcname", "args", "funcformat"}));
  TRY(const std::string_view name, located(call, built_in_name(call["funcname"])));
  return TableCall{.node = call, .name = name, .arguments = call["args"].items()};
}

std::unexpected<SqlError> wrong_arguments(const TableCall& call, std::string_view usage) {
  return error_at(call.node, sql_error(sqlstate::undefined_function, "function {} takes ({})", call.name, usage));
}

SqlResult<QualifiedName> name_argument(const Node& argument) {
  Node reference = argument;
  std::shared_ptr<const Syntax> parsed;
  if (const Node text = argument["sval"]["sval"]) {
    Tokens tokens(text.text());
    const std::string_view first = tokens.next();
    const bool is_qualified = tokens.next() == ".";
    // Behind a dot, keywords are names too.
    const auto statements = parse_sql(fmt::format("SELECT {}{}", is_qualified ? "" : "_.", text.text()));
    const size_t size = first.size() + (is_qualified ? 1 + tokens.next().size() : 0);
    if (statements && size == text.text().size() && size > 0) parsed = statements->front();
    reference = parsed != nullptr ? parsed->root["targetList"].items()[0]["val"] : Node();
  }
  const std::vector<Node> parts = reference["fields"].items();
  if (reference.kind() != "ColumnRef" || is_star(reference) || parts.size() > 2)
    return error_at(argument, sql_error(sqlstate::invalid_name, "the argument must be a name"));
  const bool has_schema = parts.size() == 2 && (parsed == nullptr || parts[0].text() != "_");
  return QualifiedName{.schema = std::string(has_schema ? parts[0].text() : ""),
                       .name = std::string(parts.back().text())};
}

namespace {

SqlResult<std::shared_ptr<const Relation>> relation_argument(Context& context, const TableCall& call) {
  if (call.arguments.size() != 1) return wrong_arguments(call, "relation");
  TRY(const QualifiedName name, name_argument(call.arguments[0]));
  TRY(std::shared_ptr<const Relation> relation, located(call.arguments[0], context.find(name.schema, name.name)));
  context.note_use(relation);
  return relation;
}

Block argument_block(Context& context) {
  return {.context = context, .clause = {.name = "functions in FROM", .allows_subqueries = false}};
}

SqlResult<Value> value_as(Context& context, Expression argument, Type type, std::string_view function) {
  TRY(argument, argument_of(context, std::move(argument), type, function));
  return constant_value(context, std::move(argument), function);
}

/// `next` computes a value from the one before.
SqlResult<std::vector<Row>> series_rows(Context& context, Value first, const Value& last, bool ascends,
                                        const Expression& next) {
  const size_t rows_max = context.is_for_view() ? stored_series_rows_max : series_rows_max;
  std::vector<Row> rows;
  SqlResult<Value> value = std::move(first);
  // A value that overflows is beyond the last.
  while (value && (ascends ? compare(*value, last) <= 0 : compare(*value, last) >= 0)) {
    if (rows.size() == rows_max)
      return sql_error(sqlstate::program_limit_exceeded, "generate_series can yield at most {} rows here", rows_max);
    TRY_STATUS(charge_work(row_work));
    rows.push_back({std::move(*value)});
    value = evaluate(next, rows.back());
  }
  context.budget.spend(rows.size() * (sizeof(Row) + sizeof(Value)));
  return rows;
}

/// None for a series that is listed in the plan, or refused.
std::optional<op::Series> long_series(const Context& context, const Value& first, const Value& last,
                                      const Value& step) {
  if (context.is_for_view()) return std::nullopt;
  op::Series series{.first = std::get<int64_t>(first), .step = std::get<int64_t>(step)};
  const __int128 count = (__int128{std::get<int64_t>(last)} - series.first) / series.step + 1;
  if (count <= stored_series_rows_max || count > series_rows_max) return std::nullopt;
  series.count = static_cast<uint64_t>(count);
  return series;
}

SqlResult<Table> bind_series(Context& context, const TableCall& call, const Node& alias) {
  constexpr std::string_view usage = "integer, integer [, integer]) or (timestamp, timestamp, interval";
  Block block = argument_block(context);
  TRY(Expressions arguments, bind_list(block, call.node["args"]));
  if (arguments.size() == 2) arguments.push_back(constant(Type::int4, int64_t{1}));
  if (arguments.size() != 3) return wrong_arguments(call, usage);
  std::vector<Type> types = types_of(arguments);
  if (types[2] == Type::interval) types[2] = types[0] == Type::timestamp ? Type::timestamp : Type::timestamptz;
  Type type = common_type(types, call.name).value_or(Type::unknown);
  if (type == Type::int2) type = Type::int4;
  if (type == Type::date) type = Type::timestamptz;
  if (!is_integer(type) && !is_timestamp(type)) return wrong_arguments(call, usage);

  const Type step_type = is_integer(type) ? type : Type::interval;
  TRY(const Value first, value_as(context, arguments[0], type, call.name));
  TRY(const Value last, value_as(context, arguments[1], type, call.name));
  TRY(const Value step, value_as(context, arguments[2], step_type, call.name));
  op::Values values;
  if (!is_null(first) && !is_null(last) && !is_null(step)) {
    const std::weak_ordering sign = compare(step, is_integer(type) ? Value(int64_t{0}) : Value(Interval()));
    if (sign == 0) return sql_error(sqlstate::invalid_parameter_value, "step size cannot equal zero");
    TRY(const Expression next, apply_operator(context, "+", list_of(column_at(0, type), constant(step_type, step))));
    if (const auto series = is_integer(type) ? long_series(context, first, last, step) : std::nullopt) {
      values.series = *series;
    } else {
      TRY(values.rows, series_rows(context, first, last, sign > 0, next));
    }
  }
  const std::string name(alias ? alias["aliasname"].text() : call.name);
  return Table{.rows = context.graph.add({.does = std::move(values), .types = {type}}),
               .name = name,
               .columns = {{.name = name, .type = type}}};
}

SqlResult<Table> bind_errors(Context& context, const TableCall& call) {
  if (context.purpose != Context::Purpose::query) return unsupported(call.node, "errors() outside a plain query");
  TRY(const std::shared_ptr<const Relation> relation, relation_argument(context, call));
  if (relation->kind != Relation::Kind::materialized_view && relation->kind != Relation::Kind::source)
    return sql_error(sqlstate::wrong_object_type, "\"{}\" is not a materialized view or a source", relation->name);
  const Input input{.relation = relation->id, .part = Input::Part::errors};
  return Table{
      .rows = context.graph.scan(input, types_of(error_columns())), .name = "errors", .columns = error_columns()};
}

SqlResult<Table> bind_late_rows(Context& context, const TableCall& call) {
  if (context.purpose != Context::Purpose::query) return unsupported(call.node, "late_rows() outside a plain query");
  TRY(const std::shared_ptr<const Relation> relation, relation_argument(context, call));
  if (relation->kind != Relation::Kind::materialized_view)
    return sql_error(sqlstate::wrong_object_type, "\"{}\" is not a materialized view", relation->name);
  const Input input{.relation = relation->id, .part = Input::Part::late};
  return Table{
      .rows = context.graph.scan(input, types_of(late_columns())), .name = "late_rows", .columns = late_columns()};
}

}  // namespace

SqlResult<Value> constant_as(Context& context, const TableCall& call, const Node& argument, Type type) {
  Block block = argument_block(context);
  TRY(Expression value, bind_expression(block, argument));
  return located(argument, value_as(context, std::move(value), type, call.name));
}

SqlResult<Table> bind_table_function(Context& context, const Node& item) {
  TRY(const TableCall call, table_call_of(item));
  if (call.name == "generate_series") return located(call.node, bind_series(context, call, item["alias"]));
  if (call.name == "tumble" || call.name == "hop") return located(call.node, bind_windows(context, call));
  if (call.name == "session") return located(call.node, bind_sessions(context, call));
  if (call.name == "late_rows") return located(call.node, bind_late_rows(context, call));
  if (call.name == "as_of" || call.name == "lookup")
    return unsupported(call.node, fmt::format("{}() in this place", call.name),
                       "It must be the right side of JOIN or LEFT JOIN.");
  if (call.name == "errors") return located(call.node, bind_errors(context, call));
  if (call.name == "changes")
    return unsupported(call.node, "changes() in this place",
                       "It must be the only item in FROM of an outermost SELECT.");
  if (call.name == "pg_get_keywords") return bind_table(context, system_schema, call.name);
  // Any other function yields one row.
  Block block{.context = context, .clause = {.name = "functions in FROM", .allows_subqueries = false}};
  TRY(Expression result, bind_expression(block, call.node));
  const Type type = result.type;
  const std::string name(item["alias"] ? item["alias"]["aliasname"].text() : call.name);
  return Table{.rows = context.graph.map(context.graph.unit(), {}, list_of(std::move(result))),
               .name = name,
               .columns = {{.name = name, .type = type}}};
}

SqlResult<std::shared_ptr<const Relation>> followed_relation(Context& context, const Node& select) {
  const std::vector<Node> items = select["fromClause"].items();
  if (items.size() != 1 || items[0].kind() != "RangeFunction" || is_set_item(items[0])) return nullptr;
  TRY(const TableCall call, table_call_of(items[0]));
  if (call.name != "changes") return nullptr;
  TRY(std::shared_ptr<const Relation> relation, relation_argument(context, call));
  if (relation->kind == Relation::Kind::table || relation->kind == Relation::Kind::materialized_view) return relation;
  return error_at(
      call.node,
      sql_error(sqlstate::wrong_object_type, "\"{}\" is not a plain table or a materialized view", relation->name),
      "Create a materialized view of it, and follow that.");
}

}  // namespace asterism::streams::sql
