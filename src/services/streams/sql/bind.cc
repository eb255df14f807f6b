#include "services/streams/sql/bind.h"

#include "engine/base/ascii.h"
#include "services/streams/sql/binder.h"
#include "services/streams/sql/explain.h"

namespace asterism::streams {

namespace sql {

namespace {

SqlResult<Statement> bind_statement(Context& context, const Node& node, std::string_view text);

SqlResult<Statement> bind_follow(Context& context, const Node& select, std::shared_ptr<const Relation> relation) {
  const bool has_ties = select["limitOption"].text() == "LIMIT_OPTION_WITH_TIES";
  if (has_ties || !expect_only(select, {"targetList", "fromClause", "whereClause", "limitCount", "limitOption", "op"}))
    return unsupported(select, "changes() with more than a select list, WHERE and LIMIT");
  Table table{.name = "changes",
              .columns = {{.name = "step", .type = Type::int8}, {.name = "diff", .type = Type::int8}}};
  table.columns.insert(table.columns.end(), relation->columns.begin(), relation->columns.end());
  TRY(Source source, with_alias(std::move(table), select["fromClause"].items()[0]["alias"]));
  Block block{.context = context,
              .scope = std::move(source.scope),
              .clause = {.name = "a query of changes()", .allows_subqueries = false}};

  statement::Follow follow;
  follow.relation = std::move(relation);
  TRY(Outputs outputs, bind_outputs(block, select["targetList"]));
  TRY(follow.conditions, bind_conjuncts(block, select["whereClause"]));
  TRY(follow.limit, bind_count(context, select["limitCount"], "LIMIT"));
  follow.columns = std::move(outputs.columns);
  for (size_t i = 0; i < follow.columns.size(); ++i) {
    TRY(follow.outputs.emplace_back(), decided(context, std::move(outputs.values[i])));
    follow.columns[i].type = follow.outputs[i].type;
  }
  Origins origins;
  constexpr uint32_t first_place = 2;  // behind step and diff
  for (const auto& [place, origin] : follow.relation->origins) origins[first_place + place] = origin;
  for (Expressions* expressions : {&follow.conditions, &follow.outputs}) {
    for (Expression& expression : *expressions) {
      fold(expression, context.budget);
      TRY_STATUS(context.budget.check());
      if (depth_of(expression) > expression_depth_max)
        return sql_error(sqlstate::statement_too_complex, "expression is nested too deeply");
      if (!context.lacks_values) TRY_STATUS(check_constants(expression));
    }
    TRY_STATUS(check_comparisons(*expressions, origins));
  }
  return follow;
}

SqlResult<Statement> bind_declare(Context& context, const Node& declare) {
  constexpr int64_t binary = 0x1, scroll = 0x2;  // bits of the parser's options
  if ((declare["options"].integer() & (binary | scroll)) != 0) return unsupported(declare, "a BINARY or SCROLL cursor");
  TRY(Statement rows, bind_reading(context, declare["query"]));
  const std::string cursor(declare["portalname"].text());
  if (auto* select = std::get_if<statement::Select>(&rows))
    return statement::Declare{.cursor = cursor, .rows = std::move(*select)};
  return statement::Declare{.cursor = cursor, .rows = std::get<statement::Follow>(std::move(rows))};
}

/// Null for a statement without a plan.
const Plan* plan_of(const Statement& bound) {
  if (const auto* select = std::get_if<statement::Select>(&bound)) return &select->query.plan;
  if (const auto* write = std::get_if<statement::Write>(&bound)) return &write->query.plan;
  if (const auto* create = std::get_if<statement::Create>(&bound))
    return create->rows ? &create->rows->plan : create->relation.plan.get();
  if (const auto* refresh = std::get_if<statement::Refresh>(&bound)) return refresh->view->plan.get();
  return nullptr;
}

bool is_of_materialized_view(const Statement& bound) {
  const auto* create = std::get_if<statement::Create>(&bound);
  return create != nullptr ? create->relation.kind == Relation::Kind::materialized_view
                           : std::holds_alternative<statement::Refresh>(bound);
}

SqlResult<Statement> bind_explain(Context& context, const Node& node, std::string_view text) {
  bool analyzes = false;
  for (const Node& option : node["options"].items()) {
    const std::string_view name = option["defname"].text();
    TRY(const std::string value, option_text(option));
    const bool is_off = value == "false" || value == "off" || value == "0";
    if (name == "analyze") analyzes = !is_off;
    if (is_off || name == "analyze" || name == "verbose" || name == "costs" || (name == "format" && value == "text"))
      continue;
    return unsupported(option, fmt::format("EXPLAIN with the option {}", name));
  }
  TRY(Statement bound, bind_statement(context, node["query"], text));
  const Plan* plan = plan_of(bound);
  if (plan == nullptr) return unsupported(node, "EXPLAIN of this statement");
  std::map<RelationId, std::string> names;
  for (const auto& used : context.uses) names[used->id] = used->name;
  std::vector<size_t> spread_inputs;
  for (size_t input = 0; input < plan->inputs.size(); ++input) {
    const auto relation = context.relation_with(plan->inputs[input].relation);
    if (relation == nullptr) continue;
    names[relation->id] = relation->name;
    const bool is_topic = relation->kind == Relation::Kind::source && relation->options.contains("topic");
    if (is_topic && is_of_materialized_view(bound)) spread_inputs.push_back(input);
  }
  statement::Explain result{.lines = explain(*plan, names, spread_inputs), .uses = context.uses};
  if (const auto* write = std::get_if<statement::Write>(&bound)) result.uses.push_back(write->table);
  if (const auto* refresh = std::get_if<statement::Refresh>(&bound)) result.uses.push_back(refresh->view);
  if (!analyzes) return result;
  auto* select = std::get_if<statement::Select>(&bound);
  if (select == nullptr) return unsupported(node, "EXPLAIN ANALYZE of a statement other than SELECT");
  result.analyzed = std::move(select->query);
  return result;
}

SqlResult<Statement> bind_index(Context& context, const Node& index) {
  if (index["unique"]) return unsupported(index, "a UNIQUE index", "A table's only unique key is its PRIMARY KEY.");
  TRY_STATUS(context.find(index["relation"]));
  return statement::Ignored{.tag = "CREATE INDEX",
                            .notice = "no index is created: a materialized view is found by its first columns"};
}

std::unexpected<SqlError> unsupported_statement(const Node& node) {
  const std::string_view kind = node.kind();
  if (kind.contains("Role") || kind.contains("Grant") || kind.contains("Privileges"))
    return unsupported(node, "managing roles and privileges in SQL",
                       "Roles are created and granted permissions in CQL.");
  if (kind == "PrepareStmt" || kind == "ExecuteStmt")
    return unsupported(node, "PREPARE or EXECUTE", "Use your driver's prepared statements.");
  // "CreateSeqStmt" becomes "create seq".
  std::string words;
  for (const char c : kind.substr(0, kind.rfind("Stmt"))) {
    if (to_lower(c) != c && !words.empty()) words += ' ';
    words += to_lower(c);
  }
  return unsupported(node, fmt::format("the statement \"{}\"", words));
}

SqlResult<Statement> bind_statement(Context& context, const Node& node, std::string_view text) {
  using statement::Release;
  const std::string_view kind = node.kind();
  if (!node) return statement::Empty();
  if (kind == "SelectStmt") return bind_reading(context, node);
  if (kind == "InsertStmt") return bind_insert(context, node);
  if (kind == "UpdateStmt" || kind == "DeleteStmt") return bind_change(context, node);
  if (kind == "TruncateStmt") return bind_truncate(context, node);
  if (kind == "CopyStmt") return bind_copy(context, node);
  if (kind == "CreateStmt") return bind_create_table(context, node, text);
  if (kind == "CreateTableAsStmt" && node["objtype"].text() == "OBJECT_TABLE")
    return bind_create_table_as(context, node);
  if (kind == "ViewStmt" || kind == "CreateTableAsStmt") return bind_create_view(context, node, text);
  if (kind == "CreateSchemaStmt") return bind_create_schema(node);
  if (kind == "DropStmt") return bind_drop(context, node);
  if (kind == "AlterTableStmt") return bind_alter_table(context, node, text);
  if (kind == "AlterObjectSchemaStmt") return bind_set_schema(context, node);
  if (kind == "RenameStmt") return bind_rename(context, node);
  if (kind == "RefreshMatViewStmt") return bind_refresh(context, node);
  if (kind == "CallStmt" && names_view_procedure(node)) return bind_view_procedure(context, node["funccall"]);
  if (kind == "ExplainStmt") return bind_explain(context, node, text);
  if (kind == "TransactionStmt") return bind_transaction(node);
  if (kind == "VariableSetStmt") return bind_set(node);
  if (kind == "VariableShowStmt") return statement::Show{.name = std::string(node["name"].text())};
  if (kind == "DeclareCursorStmt") return bind_declare(context, node);
  if (kind == "FetchStmt") return bind_fetch(node);
  if (kind == "ClosePortalStmt") return Release{.name = std::string(node["portalname"].text())};
  if (kind == "DeallocateStmt")
    return Release{.kind = Release::Kind::statement, .name = std::string(node["name"].text())};
  if (kind == "DiscardStmt" && node["target"].text() == "DISCARD_ALL")
    return Release{.kind = Release::Kind::everything};
  if (kind == "DiscardStmt") return statement::Ignored{.tag = "DISCARD", .notice = ""};
  if (kind == "VacuumStmt") return statement::Ignored{.tag = node["is_vacuumcmd"] ? "VACUUM" : "ANALYZE", .notice = ""};
  if (kind == "UnlistenStmt") return statement::Ignored{.tag = "UNLISTEN", .notice = ""};
  if (kind == "IndexStmt") return bind_index(context, node);
  return unsupported_statement(node);
}

}  // namespace

SqlResult<Statement> bind_reading(Context& context, const Node& select) {
  TRY(std::shared_ptr<const Relation> followed, followed_relation(context, select));
  if (followed != nullptr) return bind_follow(context, select, std::move(followed));
  if (expect_only(select, {"targetList", "limitOption", "op"})) context.settings.emplace();
  TRY(Rows rows, bind_query(context, select));
  TRY(Plan plan, context.take_plan(rows.at, rows.order));
  return statement::Select{
      .query = {.plan = std::move(plan), .columns = std::move(rows.columns), .order = rows.order, .uses = context.uses},
      .settings = context.settings.value_or(std::vector<statement::Set>())};
}

}  // namespace sql

std::string_view SessionFacts::zone_name() const {
  if (settings == nullptr) return "UTC";
  const auto found = settings->find("timezone");
  return found != settings->end() ? std::string_view(found->second) : "UTC";
}

SqlResult<Statement> bind(const Syntax& syntax, const Catalog& catalog, Parameters& parameters,
                          const SessionFacts& session) {
  const auto bind_once = [&]() -> SqlResult<Statement> {
    sql::Context context(catalog, parameters, session);
    TRY(Statement bound, sql::bind_statement(context, syntax.root, syntax.text));
    auto* const create = std::get_if<statement::Create>(&bound);
    if (create == nullptr || !syntax.or_replace) return bound;
    if (create->if_not_exists) return sql_error(sqlstate::syntax_error, "OR REPLACE cannot go with IF NOT EXISTS");
    create->or_replace = true;
    return bound;
  };
  const std::vector<Type> given = parameters.types;
  TRY(Statement bound, bind_once());
  if (parameters.values) return bound;

  std::ranges::replace(parameters.types, Type::unknown, Type::text);
  // An early use of a parameter did not know the type that a later one decided.
  if (parameters.types != given) return bind_once();
  return bound;
}

}  // namespace asterism::streams
