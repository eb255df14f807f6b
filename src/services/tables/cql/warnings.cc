#include "services/tables/cql/warnings.h"

#include <algorithm>
#include <charconv>
#include <set>

namespace asterism::cql {

std::vector<std::string> batch_warnings(std::span<const tables::TableMutation> mutations, bool logged) {
  std::vector<std::string> warnings;
  if (mutations.size() <= 1) return warnings;
  size_t bytes = 0;
  for (const auto& each : mutations) bytes += each.mutation.encoded().size();
  const bool is_large = bytes > batch_warning_bytes;
  const bool is_wide = !logged && mutations.size() > unlogged_batch_warning_partitions;
  if (!is_large && !is_wide) return warnings;

  std::set<std::string> tables;
  const tables::Table* previous = nullptr;
  for (const auto& each : mutations) {
    if (each.table.get() != previous) tables.insert(each.table->keyspace + "." + each.table->name);
    previous = each.table.get();
  }
  if (is_large) {
    warnings.push_back(fmt::format("Batch for [{}] is of size {}, exceeding specified threshold of {} by {}.",
                                   fmt::join(tables, ", "), bytes, batch_warning_bytes, bytes - batch_warning_bytes));
  }
  if (is_wide) {
    warnings.push_back(
        fmt::format("Unlogged batch covering {} partitions detected against table{} [{}]. You should use a logged "
                    "batch for atomicity, or asynchronous writes for performance.",
                    mutations.size(), tables.size() == 1 ? "" : "s", fmt::join(tables, ", ")));
  }
  return warnings;
}

std::vector<std::string> replication_warnings(const tables::Keyspace& keyspace, const ClusterState& cluster) {
  std::vector<std::string> warnings;
  for (const auto& [option, value] : keyspace.replication) {
    size_t factor = 0;
    if (std::from_chars(value.data(), value.data() + value.size(), factor).ec != std::errc()) continue;  // the class
    const bool is_datacenter = option != "replication_factor";
    const size_t nodes = is_datacenter ? cluster.ring().machines_in(option) : cluster.ring().machines();
    if (nodes == 0 || factor <= nodes) continue;
    warnings.push_back(fmt::format("Your replication factor {} for keyspace {} is higher than the number of nodes {}",
                                   factor, keyspace.name, nodes));
    if (is_datacenter) warnings.back() += " for datacenter " + option;
  }
  return warnings;
}

std::string tombstone_warning(const tables::Table& table, uint64_t live_rows, uint64_t tombstones) {
  return fmt::format("Read {} live rows and {} tombstone cells for query on {}.{} (see tombstone_warn_threshold)",
                     live_rows, tombstones, table.keyspace, table.name);
}

}  // namespace asterism::cql
