// Stores the changes of a Keyspace, and does what follows from them: it counts their bytes, publishes their events, and
// evicts. Pure.
#pragma once

#include "services/keys/commands/discard.h"
#include "services/keys/keys.pb.h"
#include "services/keys/store/keyspace.h"

namespace asterism::keys {

/// Errors of all calls: corrupt, io.
class Committer {
 public:
  /// `notify` gets the subjects that blocked clients and subscribers wait for. The references must outlive it.
  Committer(OrderedMap& map, Head& head, std::function<void(BytesView)> notify)
      : map_(map), head_(head), notify_(std::move(notify)) {}

  Status commit(Keyspace& keys);
  /// The same for a client's command. If that has grown the group beyond maxmemory, a little more is evicted.
  Status commit_within_limit(Keyspace& keys);
  /// Evicts those that have not changed since they were chosen, until the group has eviction::low_bytes().
  Status evict(const proto::Victims& victims, uint64_t now_ms);
  /// Tells the nodes that track keys of all that have changed since the last call. An entry of the log ends with it.
  Status invalidate_changed(uint64_t now_ms);

  /// Calls::quiet_writer of the commands that are committed.
  uint64_t quiet_writer = 0;
  /// Set when a commit has something to invalidate.
  bool has_invalidations = false;
  /// Set when a commit has flushed or swapped a database.
  bool has_replaced_database = false;
  /// No part of the replicated state.
  KeyCounts counts;
  KeyUses* uses = nullptr;
  std::function<void(Discard what, uint64_t count)> on_discard = [](Discard, uint64_t) {};

 private:
  Status store(Keyspace& keys);
  Status announce(const Keyspace& committed);
  Result<bool> exceeds(uint64_t bytes, uint64_t now_ms) const;
  Status evict_down_to(uint64_t bytes, const proto::Victims& victims, uint64_t now_ms);
  Status make_room(uint64_t bytes, uint64_t now_ms);

  OrderedMap& map_;
  Head& head_;
  const std::function<void(BytesView)> notify_;
  Bytes changed_names_;  // each is sized
  uint64_t their_quiet_writer_ = 0;
};

}  // namespace asterism::keys
