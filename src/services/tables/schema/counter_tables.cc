#include "services/tables/schema/counter_tables.h"

#include <algorithm>

namespace asterism::tables {

static bool is_counter(const Column& column) { return column.type.kind() == TypeKind::counter; }

static Status refuse_default_ttl(const std::map<std::string, std::string>& options) {
  const auto ttl = options.find("default_time_to_live");
  if (ttl == options.end() || ttl->second == "0") return {};
  return fail(ErrorCode::invalid_argument, "Cannot set default_time_to_live on a table with counters");
}

Status check_counters(const Table& table) {
  if (std::ranges::none_of(table.columns, is_counter)) return {};
  if (std::ranges::any_of(table.columns, [](const Column& column) { return column.is_key() == is_counter(column); }))
    return fail(ErrorCode::invalid_argument, "Cannot mix counter and non counter columns in the same table");
  return refuse_default_ttl(table.options);
}

Status check_counters(const Table& table, const AlterTableCommand& alter) {
  const bool is_for_counters =
      table.has_counters() || std::ranges::count(table.dropped, "counter", &DroppedColumn::type) > 0;
  for (const Column& column : alter.add) {
    if (is_counter(column) == is_for_counters) continue;
    return fail(ErrorCode::invalid_argument, "Cannot have a {}counter column (\"{}\") in a {}counter table",
                is_for_counters ? "non " : "", column.name, is_for_counters ? "" : "non ");
  }
  return is_for_counters ? refuse_default_ttl(alter.options) : Status();
}

}  // namespace asterism::tables
