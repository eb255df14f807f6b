// Binds CREATE, DROP and REFRESH.
#include <algorithm>
#include <set>

#include "services/streams/dataflow/lookups.h"
#include "services/streams/sql/binder.h"
#include "services/streams/sql/table_functions.h"
#include "services/streams/sql/time_plans.h"
#include "services/streams/types/array.h"

namespace asterism::streams::sql {

namespace {

/// The first schema of the path that takes relations, unless the statement names one.
SqlResult<std::string> creation_schema(const Context& context, std::string_view named) {
  if (!named.empty()) {
    TRY_STATUS(check_takes_relations(context, named));
    return std::string(named);
  }
  for (const std::string& schema : context.catalog.path())
    if (context.catalog.has_schema(schema)) return schema;
  return sql_error(sqlstate::invalid_schema_name, "no schema has been selected to create in");
}

/// `name` is a RangeVar.
SqlResult<Relation> new_relation(const Context& context, Relation::Kind kind, const Node& name, const Node& options) {
  TRY_STATUS(located(name, context.check_database(name["catalogname"].text())));
  if (name["relpersistence"].text() != "p") return unsupported(name, "a TEMPORARY or UNLOGGED relation");
  TRY(const std::string schema, located(name, creation_schema(context, name["schemaname"].text())));
  Relation relation{
      .kind = kind, .name = full_name(schema, name["relname"].text()), .schema = schema == public_schema ? "" : schema};
  for (const Node& option : options.items()) {
    std::string key(option["defname"].text());
    if (option["defnamespace"]) key = fmt::format("{}.{}", option["defnamespace"].text(), key);
    TRY(std::string value, option_text(option));
    if (!relation.options.emplace(key, std::move(value)).second)
      return error_at(option,
                      sql_error(sqlstate::invalid_parameter_value, "parameter \"{}\" specified more than once", key));
  }
  return relation;
}

SqlStatus check_unique_names(const Columns& columns) {
  std::set<std::string_view> names;
  for (const Column& column : columns)
    if (!names.insert(column.name).second)
      return sql_error(sqlstate::duplicate_column, "column \"{}\" specified more than once", column.name);
  return {};
}

/// From the start of the first token to the end of the last.
std::string text_between(std::string_view first, std::string_view last) {
  return {first.data(), last.data() + last.size()};
}

int nesting_change(std::string_view token) {
  if (token == "(" || token == "[") return 1;
  return token == ")" || token == "]" ? -1 : 0;
}

/// The next tokens up to a comma or the end of their list.
std::string list_item_text(Tokens tokens) {
  const std::string_view first = tokens.next();
  std::string_view last = first;
  int depth = nesting_change(first);
  for (std::string_view token = tokens.next(); !token.empty(); token = tokens.next()) {
    depth += nesting_change(token);
    if (depth < 0 || (depth == 0 && token == ",")) break;
    last = token;
  }
  return text_between(first, last);
}

/// The expression of a column's DEFAULT constraint. The tree tells only where constraints begin.
std::string default_text(std::string_view text, const Node& column, const Node& constraint) {
  std::vector<Node> clauses = column["constraints"].items();
  clauses.push_back(column["collClause"]);
  for (const Node& clause : clauses)
    if (clause.position() > constraint.position()) text = text.substr(0, clause.position() - 1);
  Tokens tokens(text, constraint.position() - 1);
  std::string_view token = tokens.next();
  while (!token.empty() && !is_keyword(token, "default")) token = tokens.next();
  return list_item_text(tokens);
}

/// What follows the AS behind the view's name, without WITH DATA.
std::string query_text(std::string_view text, const Node& name) {
  Tokens tokens(text, name.position() - 1);
  std::string_view previous;
  std::string_view token = tokens.next();
  for (int depth = 0; !token.empty(); previous = std::exchange(token, tokens.next())) {
    depth += nesting_change(token);
    if (depth == 0 && previous != "." && is_keyword(token, "as")) break;
  }
  const std::string_view first = tokens.next();
  std::array<std::string_view, 3> last{first, first, first};
  for (token = tokens.next(); !token.empty(); token = tokens.next()) last = {last[1], last[2], token};
  const bool ends_with_data = is_keyword(last[1], "with") && is_keyword(last[2], "data");
  return text_between(first, ends_with_data ? last[0] : last[2]);
}

std::unexpected<SqlError> unsupported_constraint(const Node& constraint) {
  const std::string_view type = constraint["contype"].text().substr(std::string_view("CONSTR_").size());
  return unsupported(constraint, fmt::format("a constraint of the kind {}", type == "FOREIGN" ? "REFERENCES" : type),
                     "Tables have NOT NULL, DEFAULT and PRIMARY KEY.");
}

SqlStatus set_primary_key(Relation& table, const Node& constraint, const std::vector<std::string_view>& names) {
  TRY_STATUS(expect_only(constraint, {"contype", "conname", "keys"}));
  if (!table.primary_key.empty())
    return sql_error(sqlstate::invalid_table_definition, "multiple primary keys for table \"{}\" are not allowed",
                     table.name);
  for (const std::string_view name : names) {
    const auto column = std::ranges::find(table.columns, name, &Column::name);
    if (column == table.columns.end())
      return sql_error(sqlstate::undefined_column, "column \"{}\" named in key does not exist", name);
    const auto place = static_cast<uint32_t>(column - table.columns.begin());
    if (std::ranges::count(table.primary_key, place) > 0)
      return sql_error(sqlstate::duplicate_column, "column \"{}\" appears twice in primary key constraint", name);
    table.primary_key.push_back(place);
    column->not_null = true;
  }
  return {};
}

/// The place of the argument that a function works on, if its other arguments only say how: a zone, a unit, a pattern.
std::optional<size_t> subject_of(std::string_view function) {
  static constexpr std::string_view takes_it_second[] = {"timezone", "date_trunc", "date_part", "extract"};
  static constexpr std::string_view takes_it_first[] = {"to_char", "to_date",     "to_timestamp",  "~", "~*", "!~",
                                                        "!~*",     "regexp_like", "regexp_replace"};
  if (std::ranges::count(takes_it_second, function) > 0) return 1;
  if (std::ranges::count(takes_it_first, function) > 0) return 0;
  return std::nullopt;
}

/// A call whose constant zone, unit or pattern is invalid fails for every row, so its view would stay empty.
SqlStatus check_constant_options(const Expression& expression) {
  for (const Expression& argument : expression.arguments) TRY_STATUS(check_constant_options(argument));
  if (expression.kind != Kind::call) return {};
  const std::optional<size_t> subject = subject_of(expression.function->name);
  if (!subject || expression.arguments.size() == 1) return {};
  Expressions arguments;
  for (const Expression& argument : expression.arguments) {
    const bool is_subject = arguments.size() == *subject;
    if (!is_subject && argument.kind != Kind::constant) return {};
    Value value = argument.value;
    if (is_subject) value = int64_t{0};
    if (is_subject && argument.type == Type::text) value = std::string();
    if (is_subject && argument.type == Type::interval) value = Interval();
    arguments.push_back(constant(argument.type, std::move(value)));
  }
  Expression sample = call_of(*expression.function, std::move(arguments));
  sample.value = expression.value;  // its time zone
  TRY_STATUS(evaluate(sample, {}));
  return {};
}

/// Adds the relation that a DROP names by a list of names.
SqlStatus add_dropped(const Context& context, const std::vector<Node>& parts, statement::Drop& drop) {
  if (parts.size() > 2) TRY_STATUS(context.check_database(parts[parts.size() - 3].text()));
  const std::string_view schema = parts.size() > 1 ? parts[parts.size() - 2].text() : "";
  const std::string_view name = parts.back().text();
  const std::shared_ptr<const Relation> relation = context.catalog.find(schema, name);
  if (relation != nullptr && relation->id < first_known_id) {
    drop.names.push_back(relation->name);
    return {};
  }
  if (!schema.empty() && (relation != nullptr || !drop.if_exists)) TRY_STATUS(check_takes_relations(context, schema));
  drop.missing.push_back(full_name(schema, name));
  return {};
}

}  // namespace

SqlStatus check_takes_relations(const Context& context, std::string_view schema) {
  if (context.catalog.has_schema(schema)) return {};
  if (schema == system_schema || schema == information_schema)
    return sql_error(sqlstate::insufficient_privilege, "permission denied for schema {}", schema);
  return sql_error(sqlstate::invalid_schema_name, "schema \"{}\" does not exist", schema);
}

SqlResult<Relation::Kind> kind_named(const Node& statement, std::string_view object) {
  if (object == "OBJECT_TABLE") return Relation::Kind::table;
  if (object == "OBJECT_VIEW") return Relation::Kind::view;
  if (object == "OBJECT_MATVIEW") return Relation::Kind::materialized_view;
  return unsupported(statement, "this statement for anything but a table or a view");
}

SqlStatus add_column(Context& context, Relation& table, const Node& definition, std::string_view text) {
  TRY_STATUS(expect_only(definition, {"colname", "typeName", "is_local", "constraints", "collClause"}));
  if (table.columns.size() == columns_max)
    return sql_error(sqlstate::too_many_columns, "tables can have at most {} columns", columns_max);
  if (definition["collClause"]) TRY_STATUS(check_collation(definition["collClause"]));
  TRY(const LimitedType type, type_of(definition["typeName"]));
  const std::string_view name = definition["colname"].text();
  table.columns.push_back({.name = std::string(name), .type = type.type, .limit = type.limit});
  table.defaults.emplace_back();

  std::set<std::string_view> seen;
  for (const Node& constraint : definition["constraints"].items()) {
    const std::string_view kind = constraint["contype"].text();
    const bool is_repeated = !seen.insert(kind).second;
    if ((is_repeated && kind == "CONSTR_DEFAULT") || (seen.contains("CONSTR_NULL") && seen.contains("CONSTR_NOTNULL")))
      return error_at(constraint, sql_error(sqlstate::syntax_error, "conflicting constraints for column \"{}\"", name));
    if (kind == "CONSTR_NOTNULL") {
      table.columns.back().not_null = true;
    } else if (kind == "CONSTR_PRIMARY") {
      TRY_STATUS(located(constraint, set_primary_key(table, constraint, {name})));
    } else if (kind == "CONSTR_DEFAULT") {
      const std::string preset = default_text(text, definition, constraint);
      TRY_STATUS(located(constraint, set_default(context, table, table.columns.size() - 1, preset)));
    } else if (kind != "CONSTR_NULL") {
      return unsupported_constraint(constraint);
    }
  }
  return {};
}

std::string altered_default_text(std::string_view text, const Node& expression) {
  // The position of an expression is that of its operator, so the keyword is the last one before it.
  Tokens tokens(text, 0), behind_keyword = tokens;
  for (std::string_view token = tokens.next(); !token.empty(); token = tokens.next()) {
    if (std::cmp_greater_equal(token.data() - text.data() + 1, expression.position())) break;
    if (is_keyword(token, "default")) behind_keyword = tokens;
  }
  return list_item_text(behind_keyword);
}

SqlResult<Statement> bind_create_table(Context& context, const Node& create, std::string_view text) {
  TRY_STATUS(expect_only(create, {"relation", "tableElts", "options", "oncommit", "if_not_exists"}));
  if (create["oncommit"].text() != "ONCOMMIT_NOOP") return unsupported(create, "ON COMMIT");
  TRY(Relation table, new_relation(context, Relation::Kind::table, create["relation"], create["options"]));
  const std::vector<Node> elements = create["tableElts"].items();
  for (const Node& element : elements) {
    if (element.kind() == "TableLikeClause") return unsupported(element["relation"], "LIKE in CREATE TABLE");
    if (element.kind() == "ColumnDef") TRY_STATUS(add_column(context, table, element, text));
  }
  TRY_STATUS(check_unique_names(table.columns));
  for (const Node& element : elements) {
    if (element.kind() != "Constraint") continue;
    if (element["contype"].text() != "CONSTR_PRIMARY") return unsupported_constraint(element);
    std::vector<std::string_view> names;
    for (const Node& key : element["keys"].items()) names.push_back(key.text());
    TRY_STATUS(located(element, set_primary_key(table, element, names)));
  }
  if (std::ranges::all_of(table.defaults, &std::string::empty)) table.defaults.clear();
  return statement::Create{.relation = std::move(table), .if_not_exists = static_cast<bool>(create["if_not_exists"])};
}

SqlResult<Statement> bind_create_table_as(Context& context, const Node& create) {
  const Node into = create["into"];
  TRY_STATUS(expect_only(create, {"query", "into", "objtype", "if_not_exists"}));
  TRY_STATUS(expect_only(into, {"rel", "colNames", "options", "onCommit", "skipData"}));
  if (create["query"].kind() != "SelectStmt") return unsupported(create, "EXECUTE");
  TRY(Relation table, new_relation(context, Relation::Kind::table, into["rel"], into["options"]));
  if (!table.options.empty() && !names_iceberg(table))
    return unsupported(create, "CREATE TABLE AS with other parameters than those of format = 'iceberg'");
  TRY(Rows rows, bind_query(context, create["query"]));
  table.columns = rows.columns;
  for (Column& column : table.columns)
    if (is_integer(element_of(column.type))) column.limit.reset();  // see is_vector()
  if (!rename_columns(table.columns, into["colNames"], "table"))
    return sql_error(sqlstate::syntax_error, "too many column names were specified");
  TRY_STATUS(check_unique_names(table.columns));
  statement::Create result{.relation = std::move(table), .if_not_exists = static_cast<bool>(create["if_not_exists"])};
  if (into["skipData"]) return result;
  TRY(Plan plan, context.take_plan(context.graph.select(rows.at, places_from(0, rows.columns.size()))));
  result.rows = Query{.plan = std::move(plan), .columns = std::move(rows.columns), .uses = context.uses};
  return result;
}

SqlResult<Statement> bind_create_view(Context& context, const Node& create, std::string_view text) {
  const bool is_plain = create.kind() == "ViewStmt";
  if (is_plain && create["withCheckOption"].text() != "NO_CHECK_OPTION")
    return unsupported(create, "WITH CHECK OPTION");
  TRY_STATUS(expect_only(
      create, {"view", "aliases", "query", "options", "withCheckOption", "into", "objtype", "if_not_exists"}));
  const Node into = create["into"];
  TRY_STATUS(expect_only(into, {"rel", "colNames", "options", "onCommit"}));
  const Node name = is_plain ? create["view"] : into["rel"];
  const Relation::Kind kind = is_plain ? Relation::Kind::view : Relation::Kind::materialized_view;
  TRY(Relation view, new_relation(context, kind, name, (is_plain ? create : into)["options"]));

  context.purpose = is_plain ? Context::Purpose::view : Context::Purpose::materialized_view;
  TRY(context.emits_at_close, emits_at_close(view));
  TRY(Rows rows, bind_query(context, create["query"]));
  view.columns = std::move(rows.columns);
  if (!rename_columns(view.columns, is_plain ? create["aliases"] : into["colNames"], "view"))
    return sql_error(sqlstate::syntax_error, "too many column names were specified");
  TRY_STATUS(check_unique_names(view.columns));
  if (is_plain) view.order = rows.order;
  if (view.order.empty()) rows.at = context.graph.select(rows.at, places_from(0, view.columns.size()));
  TRY(Plan plan, context.take_plan(rows.at, view.order));
  view.origins = context.trace(plan).origins;
  view.origins.erase(view.origins.lower_bound(static_cast<uint32_t>(view.columns.size())), view.origins.end());
  for (Operator& each : plan.operators)
    for (const Expression* expression : expressions_of(each)) TRY_STATUS(check_constant_options(*expression));
  if (const std::string_view obstacle = obstacle_to_lookups(plan); !obstacle.empty()) return unsupported({}, obstacle);
  view.only_appends = only_appends(plan);
  view.plan = std::make_shared<const Plan>(std::move(plan));
  view.definition = query_text(text, name);
  for (const std::shared_ptr<const Relation>& used : context.uses) view.uses.push_back(used->id);
  return statement::Create{
      .relation = std::move(view), .if_not_exists = static_cast<bool>(create["if_not_exists"]), .uses = context.uses};
}

SqlResult<Statement> bind_drop(Context& context, const Node& drop) {
  const std::string_view object = drop["removeType"].text();
  if (object == "OBJECT_INDEX")
    return statement::Ignored{.tag = "DROP INDEX", .notice = "there are no indexes, so none is dropped"};
  statement::Drop result{.names = {},
                         .if_exists = static_cast<bool>(drop["missing_ok"]),
                         .cascade = drop["behavior"].text() == "DROP_CASCADE",
                         .of_schemas = object == "OBJECT_SCHEMA"};
  if (result.of_schemas) {
    for (const Node& name : drop["objects"].items()) result.names.emplace_back(name.text());
    return result;
  }
  TRY(result.kind, kind_named(drop, object));
  for (const Node& names : drop["objects"].items()) TRY_STATUS(add_dropped(context, names.items(), result));
  return result;
}

SqlResult<Statement> bind_refresh(Context& context, const Node& refresh) {
  TRY_STATUS(expect_only(refresh, {"relation", "concurrent"}));
  TRY(const auto view, context.find(refresh["relation"]));
  if (view->kind == Relation::Kind::materialized_view) return statement::Refresh{.view = view};
  return sql_error(sqlstate::wrong_object_type, "\"{}\" is not a materialized view", view->name);
}

bool names_view_procedure(const Node& statement) {
  const std::vector<Node> name = statement["funccall"]["funcname"].items();
  return name.size() == 1 && (name[0].text() == "reconcile" || name[0].text() == "acknowledge");
}

SqlResult<Statement> bind_view_procedure(Context& context, const Node& call) {
  TRY_STATUS(expect_only(call, {"funcname", "args", "funcformat"}));
  const std::vector<Node> arguments = call["args"].items();
  const std::string procedure(call["funcname"].items()[0].text());
  if (arguments.size() != 1) return sql_error(sqlstate::undefined_function, "procedure {} takes (view)", procedure);
  TRY(const QualifiedName name, name_argument(arguments[0]));
  TRY(const auto view, located(arguments[0], context.find(name.schema, name.name)));
  using enum statement::Refresh::Call;
  if (view->kind == Relation::Kind::materialized_view)
    return statement::Refresh{.view = view, .call = procedure == "reconcile" ? reconcile : acknowledge};
  return sql_error(sqlstate::wrong_object_type, "\"{}\" is not a materialized view", view->name);
}

}  // namespace asterism::streams::sql
