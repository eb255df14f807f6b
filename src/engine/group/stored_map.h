// What a group knows, on disk, where it may be larger than memory: an ordered map of its own within the store that all
// groups of a node share.
#pragma once

#include "engine/group/empty_ranges.h"
#include "engine/group/entry.h"
#include "engine/ports/callback.h"
#include "engine/storage/ordered_map.h"
#include "engine/storage/state_store.h"

namespace asterism::group {

/// Changes take effect in the store together with the index of the entry that made them, so that none is made twice.
/// They are durable when the store was flushed: until then their entries stay in the group's log. Used by one core.
class StoredMap final : public OrderedMap {
 public:
  /// The store must outlive it.
  StoredMap(StateStore& store, ShardId group);

  // For the state machine, which changes it in apply() only. Reads see all changes. These four count their work, and so
  // may give way on a fiber.

  Result<std::optional<Bytes>> get(BytesView key) const override;
  Status scan(BytesView from, BytesView to, const Visit& visit) const override;
  Status apply(std::span<const Change> changes) override;
  Status write(Bytes key, std::optional<Bytes> value) override;
  /// Removes everything, for a group that ended here. Nothing may be done with it afterwards.
  void erase();
  /// The keys in the store of all that a group has ever had.
  static KeyValueStore::Range range_of(ShardId group);

  // For Host. A group's map has another name each time that it came from elsewhere; snapshots of the group are that
  // name.

  /// The group was never here.
  void begin();
  /// The map as it was at this index or later. False where the store has lost it.
  bool begin(BytesView name, LogIndex index);
  Bytes name() const { return name(generation_); }
  /// Entries up to here have taken effect.
  LogIndex applied() const { return applied_; }
  /// On a fiber, many changes are written in parts, between which it gives way.
  void commit(LogIndex index);
  /// The store has only a part of a commit(): no copy must be made now.
  bool is_partly_written() const { return is_partly_written_; }
  /// While a fiber that applies entries has given way, reads fail with `unavailable`: they would see half a command.
  void set_half_applied(bool is_half_applied) { is_half_applied_ = is_half_applied; }
  /// Forgets the changes since the last commit().
  void drop_changes() { changes_.clear(); }
  /// Of the keys and values that were changed since the last commit().
  uint64_t changed_bytes() const { return changes_.empty() ? 0 : changed_bytes_; }
  /// The sender of a copy should wait.
  bool behind() const { return store_.behind(); }
  /// Whether an entry of this size should wait for the store's flush. A group that writes little never waits, so that
  /// leases and sessions do not depend on the load of other groups.
  bool must_wait(size_t entry_bytes) const;
  /// Calls back when everything up to applied() is durable.
  void sync(Callback<void> done);

  /// The map as it is now, piece by piece, for a member that needs it whole.
  class Copy {
   public:
    struct Piece {
      Payload data;
      bool last = false;
    };
    /// The next piece, or an earlier one again. Errors: invalid_argument for any other offset; corrupt, io.
    Result<Piece> read(uint64_t offset, size_t bytes);

   private:
    friend class StoredMap;
    Copy(KeyValueStore::Iterator at, Bytes first) : at_(std::move(at)), first_keys_{{0, std::move(first)}} {}
    KeyValueStore::Iterator at_;
    std::map<uint64_t, Bytes> first_keys_;  // of pieces, by their offsets
  };
  std::unique_ptr<Copy> copy() const;

  /// Takes pieces of a copy in order; the first begins anew. False where it is malformed.
  bool receive(uint64_t offset, BytesView piece);
  /// Calls back with the name of what was received when that is durable.
  void finish_receiving(Callback<Bytes> done);
  /// The group's snapshot on disk names this map, and none that was there before.
  void forget_previous();

 private:
  static Bytes name(uint32_t generation);
  Bytes key(uint32_t generation, char kind, BytesView key = {}) const;
  void remove(uint32_t from, uint32_t to);
  void add_change(KeyValueStore::Batch& batch, BytesView changed, const std::optional<Bytes>& value);
  void count_change(BytesView changed, const std::optional<Bytes>& value);
  void write_batch(KeyValueStore::Batch& batch);
  uint64_t unflushed_bytes() const { return unflushed_since_ == store_.flushes() ? unflushed_bytes_ : 0; }
  void write_position(KeyValueStore::Batch& batch);
  bool write_parts();
  bool pass_tombstones(KeyValueStore::Iterator& stored) const;
  KeyValueStore::Iterator seek(BytesView from, BytesView to) const;

  StateStore& store_;
  const ShardId group_;
  uint32_t generation_ = 0;  // how often the map came from elsewhere
  LogIndex applied_, written_;
  std::map<Bytes, std::optional<Bytes>, std::less<>> changes_;  // of entries that are being applied
  uint64_t changed_bytes_ = 0;
  uint64_t unflushed_bytes_ = 0, unflushed_since_ = 0;  // written since the store began its flush of this number
  bool is_partly_written_ = false, is_half_applied_ = false;
  mutable EmptyRanges empty_;  // in the store
};

}  // namespace asterism::group
