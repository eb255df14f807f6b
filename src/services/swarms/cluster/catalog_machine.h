// The replicated state of swarms: the cluster's torrents, and the members and the allow-list of its tracker.
#pragma once

#include "engine/group/stored_machine.h"
#include "services/swarms/cluster/catalog_format.h"

namespace asterism::swarms {

/// Applies encoded CatalogCommands. A rejected command changes nothing.
class CatalogMachine final : public group::StoredMachine {
 public:
  static constexpr size_t torrents_max = 1000, members_max = 10'000, allowed_max = 10'000, entry_bytes_max = 32 << 10;
  static constexpr uint64_t metainfo_bytes_max = 64 << 20;  // of all torrents together

  using StoredMachine::StoredMachine;

  /// Returns the outcome of an encoded CatalogQuery.
  Result<Bytes> answer(BytesView bytes) const;

 private:
  using Changes = std::vector<OrderedMap::Change>;

  Result<Bytes> take(const group::Entry& entry, BytesView bytes) override;
  Result<Changes> changes_for(const command::AddTorrent& add) const;
  Result<Changes> changes_for(const command::CompleteTorrent& complete) const;
  Result<Changes> changes_for(const command::RemoveTorrent& remove) const;
  Result<Changes> changes_for(const command::AddMember& add) const;
  Result<Changes> changes_for(const command::RemoveMember& remove) const;
  Result<Changes> changes_for(const command::Allow& allow) const;
  Result<Changes> changes_for(const command::Disallow& disallow) const;
  Result<Changes> changes_for(const command::Account& account) const;
  Result<Changes> changes_for(const command::KeepFetch& keep) const;
  Result<Changes> changes_for(const command::Unknown& unknown) const;

  Result<uint64_t> revision() const;
  Result<std::optional<CatalogEntry>> find_entry(BytesView id) const;
  Result<Changes> put_torrent(CatalogEntry entry, BytesView stored) const;
  Status check_tracker_limit(BytesView prefix, size_t keys_max) const;
  Status remove_clients(BytesView member, Changes& changes) const;
  Status scan(BytesView prefix, const std::function<void(BytesView suffix, BytesView value)>& visit) const;
};

}  // namespace asterism::swarms
