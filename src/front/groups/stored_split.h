// Both ends of a split in a group's map (docs/internals/group-splits.md): the parent sends its records and timers
// through its outbox, and then every change to those that it has sent.
#pragma once

#include "engine/base/time.h"
#include "front/groups/splits.h"
#include "front/groups/stored_outbox.h"

namespace asterism::group_set {

class Copy;

/// All changes to the service's records and to the timers go through this map. Errors of all functions: corrupt, io.
class StoredSplit final : public OrderedMap {
 public:
  /// The references must outlive it.
  StoredSplit(OrderedMap& map, StoredOutbox& outbox, const Defects& defects, Splits splits, uint32_t number)
      : map_(map), outbox_(outbox), defects_(defects), splits_(splits), index_(splits.index_of(number)) {}

  Result<std::optional<Bytes>> get(BytesView key) const override { return map_.get(key); }
  Status scan(BytesView from, BytesView to, const Visit& visit) const override { return map_.scan(from, to, visit); }
  Status apply(std::span<const Change> changes) override;
  Status write(BytesView key, std::optional<Bytes> value) override;
  Status add(BytesView key, Bytes value) override;

  /// Reads the split's state from the map. Call it when the map's content has been replaced.
  Status load();
  /// Returns the group's index (see Splits), or none if the group never splits.
  std::optional<uint32_t> index() const { return index_; }
  uint32_t depth() const { return depth_; }
  /// Stores a greater depth, and ends the copying.
  Status set_depth(uint32_t depth);
  /// Whether the group was added by a split, and has received only a part of its parent's state.
  bool is_incomplete() const { return index_ && depth_ < splits_.first_depth_of(*index_); }

  // At the parent.

  bool is_copying() const { return !copied_to_.empty(); }
  bool has_copied_all() const;
  struct Measured {
    uint64_t bytes = 0;
    Bytes next{};
    bool is_complete = false;
  };
  /// Adds the size of the next batch of the service's uncopied records to `measured`.
  Status measure_some(Measured& measured) const;
  enum class Progress : uint8_t { copied_some, waits, may_cut };
  /// Sends the next records, unless the child lags. The first call begins the split.
  Result<Progress> copy_some();
  /// Sends the child an entry's changes; call it after each entry. If the outbox is full, the copying restarts.
  Status send_changes();
  /// After `may_cut`: halves the group's share, and tells the child that it has everything.
  Status cut();
  /// After `may_cut`: records the time at which the cut first had to wait.
  Status hold_up(WallTime now);
  /// Returns the time since the first hold_up() of this split, or none before that call.
  std::optional<Duration> held_up_for(WallTime now) const;

  // At the child.

  /// Whether a command that was handed over is for receive().
  bool is_copy(BytesView command) const { return index_ && command.starts_with('\0'); }
  /// Applies a part of the parent's copy. Returns whether that part has completed the group.
  Result<bool> receive(BytesView command);

 private:
  uint32_t child() const { return splits_.number_of(splits_.child_of(*index_, depth_)); }
  Status note(BytesView key);
  Status send(const Copy& copy);
  Status send_noted();
  Status save();

  OrderedMap& map_;
  StoredOutbox& outbox_;
  const Defects& defects_;
  const Splits splits_;
  const std::optional<uint32_t> index_;
  // See SplitState.
  uint32_t depth_ = 0;
  Bytes copied_to_;
  uint64_t last_copy_ = 0;
  int64_t held_up_us_ = 0;
  /// The copied keys that the current entry has written, each with a digest of its previous value. Replicas agree on
  /// what has changed, but one replica may rewrite an unchanged value that another skips.
  std::map<Bytes, std::optional<uint64_t>, std::less<>> noted_;
};

}  // namespace asterism::group_set
