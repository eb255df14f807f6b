#include "services/tables/replica/table_backup.h"

#include <set>

namespace asterism::tables {

namespace {

constexpr Duration is_whole_limit = 2s, drop_for_restore_limit = 20s;

Task<Status> save_rows(KeyValueStore::Iterator& at, uint32_t table, BackupWriter& out) {
  const Bytes prefix = table_prefix(table);
  for (at.seek(prefix); at.valid() && at.key().starts_with(prefix); at.next())
    CO_TRY_STATUS(co_await out.add({}, BackupPair{.key = at.key(), .value = at.value()}.encode()));
  co_return at.status();
}

}  // namespace

TableBackup::TableBackup(Member& member, const Schema& schema, Replica& replica, const ReplicaService& service)
    : member_(member), schema_(schema), replica_(replica), service_(service) {
  member.rpc.handle(rpc_method::has_all_rows, [this](RpcRequest) -> Task<Result<Bytes>> {
    CO_TRY_STATUS(check_whole());
    co_return Bytes();
  });
}

Status TableBackup::check_whole() const {
  if (service_.rebuilding()) return fail(ErrorCode::unavailable, "the node has lost its rows, and is being rebuilt");
  return {};
}

Task<BackupPlan> TableBackup::plan(Instant) {
  BackupPlan plan;
  std::set<NodeId> saving;
  const std::vector<NodeId> nodes = member_.nodes_up();
  const auto is_whole = co_await member_.rpc.call_all(nodes, rpc_method::has_all_rows, {}, is_whole_limit);
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (!is_whole[i]) continue;
    saving.insert(nodes[i]);
    plan.parts.push_back({.name = member_.cluster.name_of(nodes[i]), .node = nodes[i], .is_independent = true});
  }
  // A majority of a shard's replicas has every row that a quorum acknowledged, while the shard keeps its epoch.
  std::map<std::string, std::vector<uint64_t>> without_quorum;  // by keyspace
  for (const auto& [id, shard] : member_.cluster.shards()) {
    plan.epochs[id.value] = shard.epoch.value;
    const auto saved = std::ranges::count_if(shard.replicas, [&](NodeId node) { return saving.contains(node); });
    if (2 * static_cast<size_t>(saved) <= shard.replicas.size()) without_quorum[shard.scope].push_back(id.value);
  }
  std::vector<std::string> absent;
  for (const auto& [id, node] : member_.cluster.nodes())
    if (!saving.contains(id)) absent.push_back(node.name);
  for (const auto& [keyspace, shards] : without_quorum)
    plan.lacking.push_back(fmt::format("keyspace {}: these shards have no quorum without {}: {}", keyspace,
                                       fmt::join(absent, ", "), fmt::join(shards, ", ")));
  co_return plan;
}

Task<Status> TableBackup::save(std::string, BackupWriter& out) {
  CO_TRY_STATUS(check_whole());
  CO_TRY_STATUS(co_await replica_.sync());
  // The store and the schema are of one moment, so the schema knows the columns of all rows.
  KeyValueStore::Iterator at = replica_.iterate({.lower = {}, .upper = {}, .fill_cache = false});
  Bytes schema;
  ByteWriter(schema).varint(member_.metadata.applied_index());
  schema += schema_.snapshot();
  std::vector<TablePtr> tables;
  std::vector<std::string> keyspaces;
  for (const auto& [keyspace_name, keyspace] : schema_.keyspaces()) {
    keyspaces.push_back(keyspace_name);
    for (const auto& [name, table] : keyspace.tables) tables.push_back(table);
  }
  if (keyspaces.empty()) co_return Status();

  CO_TRY_STATUS(co_await out.add(backup_schema_item, schema));
  for (const std::string& keyspace : keyspaces) CO_TRY_STATUS(co_await out.add(keyspace, {}));
  for (const TablePtr& table : tables) {
    CO_TRY_STATUS(co_await out.add(backup_item_of(*table), {}));
    CO_TRY_STATUS(co_await save_rows(at, table->number, out));
  }
  CO_TRY_STATUS(co_await out.add(backup_hints_item, {}));
  co_return co_await save_rows(at, hints_table, out);
}

/// Null if the item is no table, or the cluster lacks it.
TablePtr TableBackup::table_of(std::string_view item) const {
  const size_t slash = item.find('/');
  if (slash == std::string_view::npos) return nullptr;
  return schema_.table(std::string(item.substr(0, slash)), std::string(item.substr(slash + 1)));
}

Task<Status> TableBackup::check(RestoreOrder order, BackupReader& heads) {
  order.replace = false;
  return restore(std::move(order), heads);
}

Task<Status> TableBackup::restore(RestoreOrder order, BackupReader& heads) {
  while (true) {
    CO_TRY(const std::optional<BackupRecord> head, co_await heads.next_head());
    if (!head) co_return Status();
    const TablePtr table = table_of(head->item);
    if (!table) continue;
    if (!order.replace) co_return exists_already(fmt::format("table {}.{}", table->keyspace, table->name));
    const Instant deadline = member_.ports.executor.now() + drop_for_restore_limit;
    CO_TRY_STATUS(co_await member_.metadata.propose(Schema::section_name,
                                                    Schema::drop_table(table->keyspace, table->name), deadline));
  }
}

}  // namespace asterism::tables
