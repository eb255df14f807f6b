// What tables tell operators and the console.
#include <boost/json.hpp>

#include "services/tables/service/tables_service.h"

namespace asterism::tables {

void TablesService::report(MetricsPage& page) const {
  if (face_) face_->report(page);
  parts_.report(page);
}

std::map<std::string, std::string> TablesService::scope_names() const {
  std::map<std::string, std::string> names;
  for (const auto& [name, keyspace] : parts_.schema.keyspaces()) names[name] = "keyspace " + name;
  return names;
}

void TablesService::describe_load(boost::json::object& out, const LatencyHistogram& loop_lag) {
  if (is_rebuilding_) out["lacks_rows"] = !parts_.anti_entropy.gave_up_lost_rows();
  if (!face_) return;
  const Instant now = context_.executor.now();
  const auto ms = [](Duration time) { return std::chrono::duration<double, std::milli>(time).count(); };
  const cql::CqlCounters& cql = face_->server().counters();
  const LoadWindow::Load& lately =
      load_.load(now, parts_.coordinator.counters(), cql, loop_lag, parts_.anti_entropy.counters().moved_bytes);
  out["reads_s"] = lately.reads_per_s;
  out["writes_s"] = lately.writes_per_s;
  out["failures_s"] = lately.failures_per_s;
  out["median_ms"] = ms(lately.median);
  out["slow_ms"] = ms(lately.slow);
  out["loop_lag_ms"] = ms(lately.lag);
  out["connections"] = cql.connections_open;
  out["hints"] = parts_.hints.waiting();
  boost::json::object hints_for;
  for (const auto& [target, count] : parts_.hints.waiting_for()) hints_for[std::to_string(target.value)] = count;
  if (!hints_for.empty()) out["hints_for"] = std::move(hints_for);
  const auto& comparisons = parts_.anti_entropy.counters();
  out["compared"] = comparisons.compared;
  out["differing"] = comparisons.differing;
  out["repaired"] = comparisons.repaired;
  out["moved_bytes"] = comparisons.moved_bytes;
  out["move_mib_s"] = lately.moved_bytes_per_s / (1 << 20);
  const AntiEntropy::Progress repair = parts_.anti_entropy.progress();
  boost::json::object comparison{{"shards", repair.shards}, {"compared", repair.compared}};
  if (repair.last) comparison["last_s"] = std::chrono::duration<double>(now - *repair.last).count();
  out["comparison"] = std::move(comparison);
  parts_.service.load().advance(now);
  out["work_s"] = parts_.service.load().total();
}

ShardService::Repairs TablesService::repairs() const {
  return {.hints_waiting = parts_.hints.waiting(), .repaired = parts_.anti_entropy.counters().repaired};
}

Task<Result<boost::json::array>> TablesService::compare_replicas(Instant deadline) {
  constexpr Duration look_again_for = 2s;  // at rows that differ
  CO_TRY(const std::vector<Difference> differences, co_await parts_.anti_entropy.verify(deadline, look_again_for));
  boost::json::array found;
  const auto name_of = [&](NodeId id) {
    const NodeInfo* known = member_.cluster.node(id);
    return known != nullptr ? known->name : std::string();
  };
  for (const Difference& difference : differences) {
    boost::json::array nodes{name_of(difference.a)};
    if (difference.b != difference.a) nodes.push_back(boost::json::string(name_of(difference.b)));
    found.push_back({{"keyspace", difference.keyspace},
                     {"table", difference.table},
                     {"shard", difference.shard.value},
                     {"nodes", std::move(nodes)},
                     {"ranges", difference.ranges},
                     {"what", difference.what}});
  }
  co_return found;
}

bool TablesService::has_local_quorums(const std::string& scope) const {
  const Keyspace* keyspace = parts_.schema.keyspace(scope);
  return keyspace != nullptr && !keyspace->rule().simple;
}

std::vector<uint32_t> TablesService::tables_of(const std::string& scope) const {
  std::vector<uint32_t> numbers;
  if (const Keyspace* keyspace = parts_.schema.keyspace(scope))
    for (const auto& [name, table] : keyspace->tables) numbers.push_back(table->number);
  return numbers;
}

std::optional<std::string> TablesService::table_name(uint32_t number) const {
  const TablePtr table = parts_.schema.table(number);
  if (!table) return std::nullopt;
  return table->keyspace + "." + table->name;
}

static const char* column_kind_name(ColumnKind kind) {
  switch (kind) {
    case ColumnKind::partition_key:
      return "partition key";
    case ColumnKind::clustering:
      return "clustering";
    case ColumnKind::static_:
      return "static";
    case ColumnKind::regular:
      break;
  }
  return "regular";
}

boost::json::array TablesService::describe_schema() const {
  boost::json::array keyspaces;
  for (const auto& [name, keyspace] : parts_.schema.keyspaces()) {
    boost::json::array tables;
    for (const auto& [table_name, table] : keyspace.tables) {
      boost::json::array columns;
      for (const Column& column : table->columns)
        columns.push_back(
            {{"name", column.name}, {"type", column.type.to_string()}, {"kind", column_kind_name(column.kind)}});
      tables.push_back({{"name", table_name}, {"columns", std::move(columns)}});
    }
    boost::json::object replication;
    for (const auto& [key, value] : keyspace.replication) replication[key] = value;
    keyspaces.push_back({{"name", name}, {"replication", std::move(replication)}, {"tables", std::move(tables)}});
  }
  return keyspaces;
}

std::vector<std::string> TablesService::take_schema_changes() {
  std::vector<std::string> changes;
  if (std::exchange(told_version_, schema_version()) == schema_version()) return changes;
  using Change = cql::wire::SchemaChange::Change;
  for (const auto& change : cql::schema_changes(told_keyspaces_, parts_.schema.keyspaces())) {
    const char* what = change.change == Change::created   ? "was created"
                       : change.change == Change::updated ? "was changed"
                                                          : "was dropped";
    changes.push_back(change.name.empty() ? fmt::format("keyspace {} {}", change.keyspace, what)
                                          : fmt::format("table {}.{} {}", change.keyspace, change.name, what));
  }
  told_keyspaces_ = parts_.schema.keyspaces();
  return changes;
}

}  // namespace asterism::tables
