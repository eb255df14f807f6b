#include "services/streams/sql/block.h"

#include "engine/base/ascii.h"

namespace asterism::streams::sql {

namespace {

struct ColumnName {
  std::string_view range, column;  // the range may be empty
};

SqlResult<ColumnName> column_name_of(const Node& reference) {
  const std::vector<Node> parts = reference["fields"].items();
  if (parts.size() > 4) return error_at(reference, sql_error(sqlstate::syntax_error, "a name has too many dots"));
  // Names of ranges are unique, so a database or a schema before one decides nothing.
  return ColumnName{.range = parts.size() > 1 ? parts[parts.size() - 2].text() : "", .column = parts.back().text()};
}

/// Null if the scope has no such range.
const Fields* fields_in(const Scope& scope, std::string_view range) {
  if (range.empty()) return &scope.fields;
  const auto found = std::ranges::find(scope.ranges, range, &Range::name);
  return found != scope.ranges.end() ? &found->fields : nullptr;
}

std::unexpected<SqlError> missing_range(std::string_view range) {
  return sql_error(sqlstate::undefined_table, "missing FROM-clause entry for table \"{}\"", range);
}

SqlResult<const Field*> find_field(const Fields& fields, std::string_view name) {
  const Field* found = nullptr;
  for (const Field& field : fields) {
    if (field.column.name != name) continue;
    if (found != nullptr) return sql_error(sqlstate::ambiguous_column, "column reference \"{}\" is ambiguous", name);
    found = &field;
  }
  return found;
}

SqlResult<Expression> resolve_column(Block& block, const ColumnName& name, uint32_t position) {
  if (const Fields* fields = fields_in(block.scope, name.range)) {
    TRY(const Field* field, find_field(*fields, name.column));
    if (field != nullptr && block.clause.allows_aggregates) block.positions.emplace(field->place, position);
    if (field != nullptr) return column_at(field->place, field->column.type);
    if (!name.range.empty())
      return sql_error(sqlstate::undefined_column, "column {}.{} does not exist", name.range, name.column);
    const auto range = std::ranges::find(block.scope.ranges, name.column, &Range::name);
    if (range != block.scope.ranges.end() && range->is_scalar)
      return column_at(range->fields[0].place, range->fields[0].column.type);
    if (range != block.scope.ranges.end())
      return sql_error(sqlstate::feature_not_supported, "\"{}\" as a whole row is not supported", name.column);
  }
  if (block.enclosing.block == nullptr) {
    if (!name.range.empty()) return missing_range(name.range);
    return sql_error(sqlstate::undefined_column, "column \"{}\" does not exist", name.column);
  }

  TRY(const Expression value, resolve_column(*block.enclosing.block, name, position));
  if (block.enclosing.use == Enclosing::Use::none)
    return sql_error(
        sqlstate::feature_not_supported,
        "a reference to an outer query is not supported in an outer join, WITH or a set operation, nor through "
        "a LATERAL subquery");
  Expressions& values = block.outer_values;
  const size_t index = std::ranges::find(values, value) - values.begin();
  if (index == values.size()) values.push_back(value);
  return placeholder(Slot::outer, index, value.type);
}

/// The name of a column or function; casts and CASE pass it on.
std::optional<std::string> passed_name(const Block& block, const Node& node) {
  const std::string_view kind = node.kind();
  if (kind == "ColumnRef") return std::string(node["fields"].items().back().text());
  if (kind == "FuncCall") return std::string(node["funcname"].items().back().text());
  if (kind == "TypeCast" || kind == "CollateClause") return passed_name(block, node["arg"]);
  if (kind == "CaseExpr") return passed_name(block, node["defresult"]);
  if (kind == "A_Indirection") {
    const Node last = node["indirection"].items().back();
    return last.kind() == "String" ? std::string(last.text()) : passed_name(block, node["arg"]);
  }
  if (kind == "A_ArrayExpr" || (kind == "SubLink" && node["subLinkType"].text() == "ARRAY_SUBLINK")) return "array";
  if (kind == "GroupingFunc") return "grouping";
  if (kind == "CoalesceExpr") return "coalesce";
  if (kind == "MinMaxExpr") return node["op"].text() == "IS_LEAST" ? "least" : "greatest";
  if (kind == "A_Expr" && node["kind"].text() == "AEXPR_NULLIF") return "nullif";
  if (kind == "SQLValueFunction") {
    std::string_view name = node["op"].text().substr(std::string_view("SVFOP_").size());
    if (name.ends_with("_N")) name.remove_suffix(2);
    return folded(name);
  }
  if (kind != "SubLink") return std::nullopt;
  const auto subquery = std::ranges::find(block.subqueries, node.position(), &Subquery::position);
  if (subquery == block.subqueries.end() || subquery->form == Subquery::Form::any) return std::nullopt;
  return subquery->form == Subquery::Form::exists ? "exists" : subquery->rows.columns[0].name;
}

}  // namespace

op::Aggregate::Call AggregateCall::over(Expressions& operands) const {
  const auto add = [&](const Expression& operand) {
    operands.push_back(operand);
    return static_cast<uint32_t>(operands.size() - 1);
  };
  op::Aggregate::Call call{.kind = kind, .is_distinct = is_distinct};
  if (argument) call.column = add(*argument);
  if (filter) call.filter = add(*filter);
  if (second) call.second = add(*second);
  for (size_t i = 0; i < order.size(); ++i) call.order.push_back({.column = add(order[i]), .direction = directions[i]});
  return call;
}

std::unexpected<SqlError> misplaced_set(std::string_view clause) {
  return sql_error(sqlstate::feature_not_supported, "set-returning functions are not allowed in {}", clause);
}

bool is_star(const Node& reference) {
  return reference.kind() == "ColumnRef" && reference["fields"].items().back().kind() == "A_Star";
}

SqlResult<Expression> bind_column(Block& block, const Node& reference) {
  if (is_star(reference)) return unsupported(reference, "a whole row as a value");
  TRY(const ColumnName name, column_name_of(reference));
  return resolve_column(block, name, reference.position());
}

SqlResult<Fields> expand_star(Block& block, const Node& reference) {
  TRY(const ColumnName name, column_name_of(reference));
  const Fields* fields = fields_in(block.scope, name.range);
  if (fields == nullptr) return error_at(reference, missing_range(name.range));
  if (block.scope.ranges.empty())
    return error_at(reference, sql_error(sqlstate::syntax_error, "SELECT * with no tables specified is not valid"));
  Fields visible = *fields;
  std::erase_if(visible, [](const Field& field) { return field.column.is_hidden; });
  for (const Field& field : visible) block.positions.emplace(field.place, reference.position());
  return visible;
}

std::string output_name(const Block& block, const Node& expression) {
  if (std::optional<std::string> name = passed_name(block, expression)) return std::move(*name);
  if (expression.kind() == "CollateClause" || expression.kind() == "A_Indirection")
    return output_name(block, expression["arg"]);
  if (expression.kind() == "TypeCast") return std::string(expression["typeName"]["names"].items().back().text());
  return expression.kind() == "CaseExpr" ? "case" : "?column?";
}

}  // namespace asterism::streams::sql
