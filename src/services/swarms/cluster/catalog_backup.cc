#include "services/swarms/cluster/catalog_backup.h"

namespace asterism::swarms {

namespace {

constexpr const char *saved_torrent = "torrents/", *saved_member = "members/", *saved_allowed = "allowed/";
constexpr Duration catalog_restore_limit = 20s;
/// No restored file has it, so nodes hash each file before they trust it.
constexpr uint64_t foreign_stamp = UINT64_MAX;

/// The keys with the prefix, without it, and their values.
Result<ServiceGroup::Pairs> pairs_with(const FrozenMap& map, const Bytes& prefix) {
  ServiceGroup::Pairs pairs;
  TRY_STATUS(map.scan(prefix, after_prefix(prefix), [&](BytesView key, BytesView value) {
    pairs.emplace_back(key.substr(prefix.size()), value);
    return true;
  }));
  TRY_STATUS(map.status());
  return pairs;
}

/// The command that removes what the catalog has of the item, and the item in words.
struct CatalogConflict {
  CatalogCommand removal;
  std::string what;
};

Result<std::optional<CatalogConflict>> find_conflict(const CatalogView& view, const BackupRecord& head) {
  if (head.item.starts_with(saved_torrent)) {
    TRY(const CatalogEntry entry, CatalogEntry::decode(head.value));
    if (view.torrents.contains(entry.id))
      return CatalogConflict{command::RemoveTorrent{.id = entry.id}, "torrent " + to_hex(entry.id)};
  } else if (head.item.starts_with(saved_member)) {
    TRY(const TrackerMember member, TrackerMember::decode(head.value));
    if (std::ranges::binary_search(view.members, member.name, {}, &TrackerMember::name))
      return CatalogConflict{command::RemoveMember{.name = member.name}, "the tracker's member " + member.name};
  } else if (!head.item.starts_with(saved_allowed)) {
    return fail(ErrorCode::corrupt, "the backup has an unknown item {}", head.item);
  }
  return std::nullopt;
}

}  // namespace

Instant CatalogBackup::deadline() const { return context_.executor.now() + catalog_restore_limit; }

Task<BackupPlan> CatalogBackup::plan(Instant deadline) {
  BackupPlan plan;
  co_await plan_at_leader(context_.member, catalog_.group().id(), "torrents", "all torrents", deadline, plan);
  co_return plan;
}

Task<Status> CatalogBackup::save(std::string, BackupWriter& out) {
  CO_TRY(const std::unique_ptr<FrozenMap> map, co_await catalog_.group().freeze());
  CO_TRY(const ServiceGroup::Pairs torrents, pairs_with(*map, catalog_key::entry("")));
  for (const auto& [id, entry] : torrents) {
    CO_TRY(const std::optional<Bytes> stored, map->get(catalog_key::torrent(id)));
    CO_TRY_STATUS(map->status());
    CO_TRY_STATUS(co_await out.add(saved_torrent + to_hex(id), entry));
    if (stored) CO_TRY_STATUS(co_await out.add({}, *stored));
  }
  CO_TRY(const ServiceGroup::Pairs members, pairs_with(*map, catalog_key::member("")));
  for (const auto& [name, member] : members) {
    CO_TRY_STATUS(co_await out.add(saved_member + name, member));
    const Bytes clients = catalog_key::clients(name, "");
    CO_TRY_STATUS(co_await save_pairs(*map, clients, after_prefix(clients), out));
  }
  CO_TRY(const ServiceGroup::Pairs allowed, pairs_with(*map, catalog_key::allowed("")));
  for (const auto& [swarm, nothing] : allowed) CO_TRY_STATUS(co_await out.add(saved_allowed + to_hex(swarm), swarm));
  co_return Status();
}

Task<Status> CatalogBackup::check(RestoreOrder, BackupReader& heads) {
  CO_TRY(const CatalogView view, co_await catalog_.read(deadline()));
  while (true) {
    CO_TRY(const std::optional<BackupRecord> head, co_await heads.next_head());
    if (!head) co_return Status();
    CO_TRY(const std::optional<CatalogConflict> conflict, find_conflict(view, *head));
    if (conflict) co_return exists_already(conflict->what);
  }
}

Task<Status> CatalogBackup::restore(RestoreOrder order, BackupReader& in) {
  CO_TRY(const CatalogView view, co_await catalog_.read(deadline()));
  while (true) {
    CO_TRY(const std::optional<BackupRecord> head, co_await in.next_head());
    if (!head) break;
    CO_TRY(const std::optional<CatalogConflict> conflict, find_conflict(view, *head));
    if (conflict && !order.replace) co_return exists_already(conflict->what);
    if (conflict) CO_TRY_STATUS(co_await propose(conflict->removal));
    if (head->item.starts_with(saved_torrent)) CO_TRY_STATUS(co_await restore_torrent(head->value, in));
    if (head->item.starts_with(saved_member)) CO_TRY_STATUS(co_await restore_member(head->value, in));
    if (head->item.starts_with(saved_allowed)) CO_TRY_STATUS(co_await propose(command::Allow{.swarm = head->value}));
  }
  // A node that misses this finds the change when it polls the catalog.
  co_await context_.member.rpc.call_all(context_.member.nodes_up(), method::catch_up, "", catalog_restore_limit);
  co_return Status();
}

Task<Status> CatalogBackup::propose(CatalogCommand command) {
  CO_TRY_STATUS(co_await catalog_.group().propose(encode_command(command), deadline()));
  co_return Status();
}

Task<Status> CatalogBackup::restore_torrent(Bytes head, BackupReader& in) {
  CO_TRY(const CatalogEntry entry, CatalogEntry::decode(head));
  CO_TRY(const std::optional<Bytes> content, co_await in.next_content());
  if (!content) co_return co_await propose(command::AddTorrent{.id = entry.id, .entry = entry});
  CO_TRY(StoredTorrent stored, StoredTorrent::decode(*content));
  std::ranges::fill(stored.stamps, foreign_stamp);
  stored.fetched_stamps.clear();
  co_return co_await propose(command::AddTorrent::of(entry, stored));
}

Task<Status> CatalogBackup::restore_member(Bytes head, BackupReader& in) {
  CO_TRY(const TrackerMember member, TrackerMember::decode(head));
  CO_TRY_STATUS(co_await propose(command::AddMember{.name = member.name, .key = member.key}));
  // No command sets the totals.
  CO_TRY_STATUS(co_await catalog_.group().put({std::pair(catalog_key::member(member.name), member.encode())}));
  while (true) {
    CO_TRY(ServiceGroup::Pairs clients, co_await read_pairs(in));
    if (clients.empty()) co_return Status();
    for (const auto& [key, value] : clients)
      if (!key.starts_with(catalog_key::clients(member.name, "")))
        co_return fail(ErrorCode::corrupt, "member {} in the backup has a key of another", member.name);
    CO_TRY_STATUS(co_await catalog_.group().put(std::move(clients)));
  }
}

}  // namespace asterism::swarms
