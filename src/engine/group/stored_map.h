// What a group knows, on disk, where it may be larger than memory: an ordered map of its own within the store that all
// groups of a node share.
#pragma once

#include "engine/group/empty_ranges.h"
#include "engine/group/entry.h"
#include "engine/ports/callback.h"
#include "engine/storage/ordered_map.h"
#include "engine/storage/state_store.h"

namespace asterism::group {

/// It holds its changes in memory, where a key that changes again is replaced. A **checkpoint** writes them to the
/// store together with the index of their last entry, so that no entry takes effect twice. They are durable when the
/// store was flushed after that: until then their entries stay in the group's log. Used by one core.
class StoredMap final : public OrderedMap {
 public:
  /// While its group runs, the store gets a change within this time.
  static constexpr Duration held_time_max = 3s;

  /// The store must outlive it.
  StoredMap(StateStore& store, ShardId group);
  StoredMap(const StoredMap&) = delete;
  ~StoredMap() override { forget_held(); }

  // For the state machine, which changes it in apply() only. Reads see all changes. These five count their work, and so
  // may give way on a fiber. Nothing may change the map or make a checkpoint during a scan.

  Result<std::optional<Bytes>> get(BytesView key) const override;
  Status scan(BytesView from, BytesView to, const Visit& visit) const override;
  Status apply(std::span<const Change> changes) override;
  Status write(BytesView key, std::optional<Bytes> value) override;
  Status add(BytesView key, Bytes value) override;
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
  /// The changes so far are those of the entries up to here. Makes a checkpoint if too much is held.
  void commit(LogIndex index);
  /// Only between entries, as after commit(). What a failed store refuses stays held, since reads go on.
  void checkpoint();
  /// The same for the fiber that applies entries, which gives way if the changes are many.
  void checkpoint_in_parts();
  bool holds_changes() const { return !held_.empty(); }
  /// No value: the key is removed.
  std::map<Bytes, std::optional<Bytes>, std::less<>> copy_held() const;
  /// A checkpoint would hold the event loop for long, unless it runs on a fiber.
  bool holds_much() const;
  /// The store has only a part of a checkpoint: no copy must be made now.
  bool is_partly_written() const { return is_partly_written_; }
  /// While a fiber that applies entries has given way, reads fail with `unavailable`: they would see half a command.
  void set_half_applied(bool is_half_applied) { is_half_applied_ = is_half_applied; }
  /// Goes back to the last checkpoint.
  void drop_changes();
  /// Of the keys and values that were changed since the last commit().
  uint64_t changed_bytes() const { return changed_bytes_; }
  /// The sender of a copy should wait.
  bool behind() const { return store_.behind(); }
  /// Whether an entry of this size should wait for the store's flush. A group that writes little never waits, so that
  /// leases and sessions do not depend on the load of other groups.
  bool must_wait(size_t entry_bytes) const;
  /// The same while StateStore::compaction_lags(). Only for proposals: reads would wait for an entry that is not
  /// applied.
  bool awaits_compaction(size_t entry_bytes) const;
  /// Makes a checkpoint, and calls back when that is durable.
  void sync(Callback<void> done);

  /// The map at its last checkpoint, piece by piece, for a member that needs it whole.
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
  struct Held {
    std::optional<Bytes> value{};  // none: the key is removed
    bool is_new = false;           // the store does not have the key
  };
  using HeldChanges = std::map<Bytes, Held, std::less<>>;

  static Bytes name(uint32_t generation);
  Bytes key(uint32_t generation, char kind, BytesView key = {}) const;
  void remove(uint32_t from, uint32_t to);
  HeldChanges::iterator lower_bound(BytesView key) const;
  void hold(BytesView key, std::optional<Bytes> value, bool is_new);
  void count_held(int64_t bytes);
  void release(HeldChanges::iterator change);
  void forget_held();
  bool holds_too_much() const;
  uint64_t add_change(KeyValueStore::Batch& batch, const HeldChanges::value_type& change);
  bool write_held(KeyValueStore::Batch& batch, HeldChanges::iterator end);
  uint64_t unflushed_bytes() const { return unflushed_since_ == store_.flushes() ? unflushed_bytes_ : 0; }
  void write_position(KeyValueStore::Batch& batch);
  bool begin_parts();
  bool pass_tombstones(KeyValueStore::Iterator& stored) const;

  StateStore& store_;
  const ShardId group_;
  uint32_t generation_ = 0;  // how often the map came from elsewhere
  LogIndex applied_, written_;
  mutable HeldChanges held_;
  mutable HeldChanges::iterator latest_ = held_.end();  // of lower_bound()
  int64_t held_bytes_ = 0;
  uint64_t replaced_ = 0;                          // changes since the last checkpoint that took the place of another
  uint64_t changed_bytes_ = 0, changed_work_ = 0;  // since the last commit()
  uint64_t unflushed_bytes_ = 0, unflushed_since_ = 0;  // written since the store began its flush of this number
  bool is_partly_written_ = false, is_half_applied_ = false;
  mutable uint32_t scans_ = 0;  // that have begun and not ended
  mutable EmptyRanges empty_;
};

}  // namespace asterism::group
