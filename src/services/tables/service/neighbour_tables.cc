#include "services/tables/service/neighbour_tables.h"

#include "services/tables/cql/size_estimates.h"
#include "services/tables/cql/system_tables.h"
#include "services/tables/language/literal.h"
#include "services/tables/language/parser.h"
#include "services/tables/service/neighbour_values.h"

namespace asterism::cql {
namespace {

constexpr size_t neighbour_plans_max = 256, neighbour_plans_bytes_max = 2 << 20;
constexpr Duration neighbour_limit = 10s;

std::unexpected<Error> neighbour_error(const wire::ErrorResponse& error) {
  const auto as = [&](ErrorCode code) { return fail(code, "{}", error.message); };
  switch (error.code) {
    case wire::CqlErrorCode::syntax_error:
    case wire::CqlErrorCode::invalid:
    case wire::CqlErrorCode::config_error:
      return as(ErrorCode::invalid_argument);
    case wire::CqlErrorCode::already_exists:
      return as(ErrorCode::already_exists);
    case wire::CqlErrorCode::unauthorized:
      return as(ErrorCode::unauthorized);
    case wire::CqlErrorCode::overloaded:
      return as(ErrorCode::overloaded);
    case wire::CqlErrorCode::unavailable:
      return as(ErrorCode::unavailable);
    default:
      return as(ErrorCode::timeout);
  }
}

tables::DataType type_of_column(const wire::ColumnSpec& column) {
  return data_type_of(column.type).value_or(tables::TypeKind::blob);
}

/// Collections, tuples and user-defined types are written as CQL's literals.
Result<Bytes> bound_value(const wire::ColumnSpec& marker, std::string_view text) {
  const tables::DataType type = type_of_column(marker);
  if (type.arguments().empty()) return tables::from_text(type, text);
  TRY(const Term term, parse_term(text));
  return tables::to_bytes(type, term, marker.name);
}

/// The serialized value of the statement's marker at this index; none for null.
Result<TableAccess::Value> bound_marker(const wire::ColumnSpec& marker, const TableAccess::Statement& statement,
                                        size_t index) {
  if (statement.data.empty()) {
    if (!statement.values[index]) return std::nullopt;
    return bound_value(marker, *statement.values[index]);
  }
  if (statement.data[index].kind == TableAccess::Datum::Kind::null) return std::nullopt;
  return datum_bytes(type_of_column(marker), statement.data[index]);
}

TableAccess::Rows rows_as_texts(const RowsResult& result) {
  const wire::Response response = result.decoded();
  const wire::Rows& rows = std::get<wire::Rows>(response.message);
  TableAccess::Rows page;
  std::vector<tables::DataType> types;
  for (const wire::ColumnSpec& column : rows.metadata.columns)
    page.columns.push_back({column.name, types.emplace_back(type_of_column(column)).to_string()});
  std::vector<std::optional<BytesView>> cells;
  for (wire::RowCursor cursor(rows); cursor.next(cells);) {
    auto& row = page.rows.emplace_back(cells.size());
    for (size_t i = 0; i < cells.size(); ++i)
      if (cells[i]) row[i] = to_display(types[i], *cells[i]);
  }
  if (rows.metadata.paging_state) page.next = Bytes(*rows.metadata.paging_state);
  return page;
}

}  // namespace

NeighbourTables::NeighbourTables(Member& member, tables::TableParts& tables, const AccessState& access, bool logins,
                                 Audit audit)
    : member_(member),
      access_(access),
      logins_(logins),
      audit_(std::move(audit)),
      plans_(neighbour_plans_max, neighbour_plans_bytes_max),
      changes_(make_schema_changes(member.metadata, member.liveness)),
      statements_(Catalog{tables.schema, virtual_tables_}, tables.coordinator, *changes_, member.ports.clock,
                  member.ports.random) {
  add_system_tables(virtual_tables_,
                    {member.options.self, member.options.cluster_name, member.cluster, tables.schema, plans_});
  add_size_estimates(virtual_tables_, member.options.self, tables.schema, tables.replica);
}

Task<Result<PlanPtr>> NeighbourTables::plan_of(std::string text) {
  const PreparedPtr known = plans_.find(prepared_id("", text));
  if (known && known->plan->is_current(statements_.catalog().schema)) co_return known->plan;
  auto plan = make_plan(text, "", statements_.catalog());
  if (!plan && plan.error().code == wire::CqlErrorCode::invalid) {
    // The table may have been created through another node a moment ago.
    CO_TRY_STATUS(co_await member_.metadata.barrier(member_.ports.executor.now() + neighbour_limit));
    plan = make_plan(text, "", statements_.catalog());
  }
  if (!plan) co_return neighbour_error(plan.error());
  if (std::holds_alternative<UsePlan>((*plan)->body))
    co_return fail(ErrorCode::invalid_argument, "USE has no effect here: name the keyspace in each statement");
  plans_.put("", std::move(text), *plan);
  co_return *plan;
}

Task<Result<TableAccess::Rows>> NeighbourTables::execute(std::string user, Statement statement) {
  if (statement.text.size() > statement_bytes_max)
    co_return fail(ErrorCode::too_large, "the statement has more than {} bytes", statement_bytes_max);
  CO_TRY(const std::optional<Principal> role, acting_role(access_, logins_, user));
  CO_TRY(const PlanPtr plan, co_await plan_of(std::move(statement.text)));
  if (!statement.data.empty()) statement.values.resize(statement.data.size());
  if (statement.values.size() != plan->bind_markers.size())
    co_return fail(ErrorCode::invalid_argument, "the statement has {} markers, but {} values were given",
                   plan->bind_markers.size(), statement.values.size());
  QueryOptions options;
  for (size_t i = 0; i < statement.values.size(); ++i) {
    auto bound = bound_marker(plan->bind_markers[i], statement, i);
    if (!bound)
      co_return fail(ErrorCode::invalid_argument, "{}: {}", plan->bind_markers[i].name, bound.error().message);
    Value& value = statement.values[i];
    value = std::move(*bound);
    options.values.push_back(value ? wire::Value::of(*value) : wire::Value::null());
  }
  options.principal = role ? &*role : nullptr;
  options.consistency = wire::Consistency::quorum;
  options.page_size = page_rows;
  if (statement.page) options.paging_state = *statement.page;
  options.deadline = member_.ports.executor.now() + neighbour_limit;
  const Outcome outcome = co_await statements_.execute(*plan, options);
  audit_schema_change(audit_, options.principal, {}, *plan, outcome);
  if (const auto* error = std::get_if<wire::ErrorResponse>(&outcome.body)) co_return neighbour_error(*error);
  const auto* rows = std::get_if<RowsResult>(&outcome.body);
  co_return rows != nullptr ? rows_as_texts(*rows) : Rows();
}

}  // namespace asterism::cql
