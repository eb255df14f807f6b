#include "services/streams/leader/cql_sink.h"

#include <fmt/ranges.h>

#include <boost/json.hpp>
#include <set>

#include "engine/base/ascii.h"
#include "engine/base/utf8.h"
#include "front/http/json_members.h"
#include "services/streams/source/sink_fit.h"
#include "services/streams/types/array.h"

namespace asterism::streams {

namespace {

constexpr size_t refusal_part_bytes_max = 200;

Result<TableAccess::Statement> cql_for(const proto::Definition& view, const proto::Outgoing::Record& record,
                                       int64_t time_us) {
  const std::string& table = view.sink().cql_table();
  if (record.has_value())
    return TableAccess::Statement{.text = fmt::format("INSERT INTO {} JSON ? USING TIMESTAMP ?", table),
                                  .values = {record.value(), std::to_string(time_us)}};
  const auto key = parse_json_object(record.key());
  if (!key) return fail(ErrorCode::corrupt, "a key in the outbox is malformed");
  TableAccess::Statement removal{.text = fmt::format("DELETE FROM {} USING TIMESTAMP ?", table),
                                 .values = {std::to_string(time_us)}};
  for (const auto& [name, value] : *key) {
    // Unquoted, as the names in INSERT JSON are. CREATE has checked their characters.
    removal.text +=
        fmt::format(" {} {} = fromJson(?)", removal.values.size() == 1 ? "WHERE" : "AND", std::string_view(name));
    removal.values.emplace_back(boost::json::serialize(value));
  }
  return removal;
}

/// A list or a set takes the JSON of the elements, which CQL cannot read for these types.
bool cql_takes_array(std::string_view cql_type, Type element) {
  if (cql_type.starts_with("frozen<")) cql_type.remove_prefix(std::string_view("frozen<").size());
  const bool is_collection = cql_type.starts_with("list<") || cql_type.starts_with("set<");
  return is_collection && element != Type::bytea && element != Type::interval && element != Type::jsonb;
}

/// `cql_types` has all the view's columns.
Result<std::vector<uint32_t>> converted_columns(const proto::Definition& view,
                                                const std::map<std::string, std::string>& cql_types) {
  std::vector<uint32_t> converted;
  for (uint32_t place = 0; const proto::Column& column : view.columns()) {
    const auto type = static_cast<Type>(column.type());
    const std::string& cql_type = cql_types.at(folded(column.name()));
    const bool is_text = cql_type == "text" || cql_type == "ascii";
    const bool has_own_type = cql_type == (type == Type::bytea ? "blob" : "duration");
    const bool is_refused_array = is_array(type) && !cql_takes_array(cql_type, element_of(type));
    if (is_refused_array || ((type == Type::bytea || type == Type::interval) && !has_own_type && !is_text))
      return fail(ErrorCode::invalid_argument, "column {} is of type {}, which the CQL type {} does not take",
                  column.name(), name_of(type), cql_type);
    if (type == Type::jsonb ? is_text : (type == Type::bytea || type == Type::interval) && has_own_type)
      converted.push_back(place);
    ++place;
  }
  return converted;
}

}  // namespace

Task<Result<CqlFit>> check_cql_table(TableAccess& tables, const proto::Definition& view) {
  const std::string table = folded(view.sink().cql_table());
  const size_t dot = table.find('.');
  TableAccess::Statement question{
      .text = "SELECT column_name, kind, type FROM system_schema.columns WHERE keyspace_name = ? AND table_name = ?",
      .values = {table.substr(0, dot), table.substr(dot + 1)}};
  std::map<std::string, std::string> columns;  // with their types
  std::set<std::string> key, clustering, wanted_key;
  do {
    CO_TRY(TableAccess::Rows page, co_await tables.execute(view.owner(), question));
    for (const std::vector<TableAccess::Value>& row : page.rows) {
      columns[row[0].value_or("")] = row[2].value_or("");
      if (row[1] == "partition_key" || row[1] == "clustering") key.insert(row[0].value_or(""));
      if (row[1] == "clustering") clustering.insert(row[0].value_or(""));
    }
    question.page = std::move(page.next);
  } while (question.page);

  if (columns.empty()) co_return fail(ErrorCode::invalid_argument, "the CQL table {} must exist", table);
  for (const proto::Column& column : view.columns())
    if (!columns.contains(folded(column.name())))
      co_return fail(ErrorCode::invalid_argument, "the CQL table {} needs the column {}", table, column.name());
  for (const uint32_t column : view.sink().key())
    wanted_key.insert(folded(view.columns(static_cast<int>(column)).name()));
  if (key != wanted_key)
    co_return fail(ErrorCode::invalid_argument, "the view's key must be the primary key of {}: {}", table,
                   fmt::join(key, ", "));
  CqlFit fit;
  CO_TRY(fit.converted, converted_columns(view, columns));
  for (const uint32_t place : view.sink().key()) {
    const proto::Column& column = view.columns(static_cast<int>(place));
    const std::string name = folded(column.name());
    fit.key_forms.push_back(
        cql_key_form(static_cast<Type>(column.type()), columns.at(name), clustering.contains(name)));
  }
  drop_exact_forms(fit.key_forms);
  co_return fit;
}

Task<Status> write_cql_row(TableAccess& tables, const proto::Definition& view, const proto::Outgoing::Record& record,
                           int64_t time_us, std::vector<std::string>& refusals) {
  CO_TRY(TableAccess::Statement statement, cql_for(view, record, time_us));
  const auto written = co_await tables.execute(view.owner(), std::move(statement));
  if (written) co_return Status();
  if (written.error().code != ErrorCode::invalid_argument) co_return fail(written.error());
  refusals.push_back(fmt::format("{}: {}", cut_utf8(record.key(), refusal_part_bytes_max),
                                 cut_utf8(to_utf8(written.error().message), refusal_part_bytes_max)));
  co_return Status();
}

}  // namespace asterism::streams
