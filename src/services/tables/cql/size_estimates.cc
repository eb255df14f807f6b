#include "services/tables/cql/size_estimates.h"

#include "services/tables/coordinator/anti_entropy.h"
#include "services/tables/cql/system_rows.h"
#include "services/tables/replica/tally.h"

namespace asterism::cql {
namespace {

using RingRange = asterism::TokenRange;  // CQL has another one

constexpr size_t sampled_partitions_max = 64, sampled_keys_max = 32;  // of a range; of a partition
constexpr uint64_t sampled_bytes_max = 1 << 20;

struct RangeEstimate {
  double partitions = 0;
  uint64_t mean_bytes = 0;
};

/// Tokens are spread evenly, so the first partitions of the range tell how dense all of it is. Errors: corrupt, io.
Result<RangeEstimate> estimate_range(const tables::Replica& replica, uint32_t table, RingRange range) {
  const auto [from, to] = tables::key_runs(table, range).front();
  auto keys = replica.iterate({.lower = from, .upper = to, .fill_cache = false});
  uint64_t partitions = 0, read_bytes = 0, skipped_bytes = 0;
  for (keys.seek_first(); keys.valid() && partitions < sampled_partitions_max && read_bytes < sampled_bytes_max;) {
    TRY(const tables::KeyParts first, tables::split_key(keys.key()));
    const Bytes end = after_prefix(first.prefix);
    ++partitions;
    for (size_t read = 0; keys.valid() && keys.key() < end; keys.next()) {
      if (++read > sampled_keys_max || read_bytes >= sampled_bytes_max) {
        skipped_bytes += replica.file_bytes_between(keys.key(), end);
        keys.seek(end);
        break;
      }
      read_bytes += keys.key().size() + keys.value().size();
    }
  }
  TRY_STATUS(keys.status());
  if (partitions == 0) return RangeEstimate();
  RangeEstimate estimate{.partitions = static_cast<double>(partitions),
                         .mean_bytes = (read_bytes + skipped_bytes) / partitions};
  if (!keys.valid()) return estimate;
  TRY(const tables::KeyParts next, tables::split_key(keys.key()));
  const auto distance = [&](int64_t token) {
    return static_cast<double>(static_cast<uint64_t>(token) - static_cast<uint64_t>(range.after));
  };
  estimate.partitions *= distance(range.to) / std::max(distance(next.token), 1.0);
  return estimate;
}

/// As in Cassandra, no range goes round the ring.
std::vector<RingRange> unwrapped(RingRange range) {
  if (range.after < range.to) return {range};
  std::vector<RingRange> parts;
  if (range.after < INT64_MAX) parts.push_back({range.after, INT64_MAX});
  if (range.to > INT64_MIN) parts.push_back({INT64_MIN, range.to});
  return parts;
}

/// Whether the read may return rows of the table. The others are not sampled.
bool asks_for(const tables::ReadCommand& command, const tables::Table& table) {
  if (!command.single) return true;
  Bytes name;
  encode_ordered(tables::TypeKind::text, table.name, false, name);
  return command.partition_key == table.keyspace &&
         std::ranges::any_of(command.slices, [&](const tables::Slice& slice) {
           return slice.from < after_prefix(name) && (slice.to.empty() || name < slice.to);
         });
}

class EstimatesTable final : public VirtualTable {
 public:
  EstimatesTable(tables::TablePtr table, NodeId self, const tables::Schema& schema, const tables::Replica& replica)
      : VirtualTable(std::move(table)), self_(self), schema_(schema), replica_(replica) {}

  Task<tables::Served<tables::ReadPage>> read(const tables::ReadCommand& command, const QueryOptions&) const override {
    std::vector<tables::TablePtr> wanted;
    for (const auto& [keyspace_name, keyspace] : schema_.keyspaces())
      for (const auto& [name, table] : keyspace.tables)
        if (asks_for(command, *table)) wanted.push_back(table);
    std::vector<VirtualRow> rows;
    for (const tables::TablePtr& table : wanted) {
      for (const auto& [type, range] : own_ranges(table->keyspace)) {
        const auto estimate = estimate_range(replica_, table->number, range);
        if (!estimate) co_return std::unexpected(tables::failure_of(estimate.error()));
        rows.push_back(row_of(*table, type, range, *estimate));
        co_await long_turn();
      }
    }
    co_return read_virtual(*table_, rows, command);
  }

 private:
  bool has_range_types() const { return table_->find("range_type") != nullptr; }

  /// With their range_type: this node is the first replica of all, or of its datacenter.
  std::vector<std::pair<const char*, RingRange>> own_ranges(const std::string& keyspace) const {
    const ClusterState& cluster = schema_.cluster();
    const auto is_near = [&](NodeId id) {
      const NodeInfo *node = cluster.node(id), *own = cluster.node(self_);
      return node != nullptr && own != nullptr && node->place.datacenter == own->place.datacenter;
    };
    std::vector<std::pair<const char*, RingRange>> ranges;
    for (const Shard* shard : cluster.shards_of(keyspace)) {
      const auto nearest = std::ranges::find_if(shard->replicas, is_near);
      if (nearest == shard->replicas.end() || *nearest != self_) continue;
      for (const RingRange part : unwrapped(shard->range)) {
        if (nearest == shard->replicas.begin()) ranges.emplace_back("primary", part);
        if (has_range_types()) ranges.emplace_back("local_primary", part);
      }
    }
    return ranges;
  }

  VirtualRow row_of(const tables::Table& of, const char* type, RingRange range, const RangeEstimate& estimate) const {
    RowMaker row(*table_);
    if (has_range_types()) row.text("range_type", type);
    return row.text("keyspace_name", of.keyspace)
        .text("table_name", of.name)
        .text("range_start", std::to_string(range.after))
        .text("range_end", std::to_string(range.to))
        .i64("mean_partition_size", static_cast<int64_t>(estimate.mean_bytes))
        .i64("partitions_count", static_cast<int64_t>(std::min(estimate.partitions, 1e18)))
        .take();
  }

  const NodeId self_;
  const tables::Schema& schema_;
  const tables::Replica& replica_;
};

}  // namespace

void add_size_estimates(VirtualTables& tables, NodeId self, const tables::Schema& schema,
                        const tables::Replica& replica) {
  std::vector<std::string> columns{"p keyspace_name text", "c table_name text",          "c range_start text",
                                   "c range_end text",     "mean_partition_size bigint", "partitions_count bigint"};
  tables.add(
      std::make_unique<EstimatesTable>(declare_table("system", "size_estimates", columns), self, schema, replica));
  columns.insert(columns.begin() + 2, "c range_type text");
  tables.add(
      std::make_unique<EstimatesTable>(declare_table("system", "table_estimates", columns), self, schema, replica));
}

}  // namespace asterism::cql
