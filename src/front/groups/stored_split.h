// Both ends of a split in a group's map (docs/internals/group-splits.md): the parent sends its records and timers
// through its outbox, and after them every change of what it has sent.
#pragma once

#include "engine/base/time.h"
#include "front/groups/splits.h"
#include "front/groups/stored_outbox.h"

namespace asterism::group_set {

class Copy;

/// The service's records and the timers are changed through it. Errors of all functions: corrupt, io.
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

  /// The map is another one.
  Status load();
  /// None for a group that never splits.
  std::optional<uint32_t> index() const { return index_; }
  uint32_t depth() const { return depth_; }
  /// Ends the copying.
  Status set_depth(uint32_t depth);
  /// The group is an added one, and has only a part of its parent's state.
  bool is_incomplete() const { return index_ && depth_ < splits_.first_depth_of(*index_); }

  // At the parent.

  bool is_copying() const { return !copied_to_.empty(); }
  bool has_copied_all() const;
  struct Measured {
    uint64_t bytes = 0;
    Bytes next{};
    bool is_complete = false;
  };
  /// Adds the next of the service's records that are not copied yet.
  Status measure_some(Measured& measured) const;
  enum class Progress : uint8_t { copied_some, waits, may_cut };
  /// Sends the next records, unless the child lags. The first call begins the split.
  Result<Progress> copy_some();
  /// Behind each entry. If the outbox is full, the copying begins anew.
  Status send_changes();
  /// After `may_cut`: halves the group's share, and tells the child that it has everything.
  Status cut();
  /// After `may_cut`: the cut has to wait.
  Status hold_up(WallTime now);
  /// Since the first hold_up() of this split. None before that.
  std::optional<Duration> held_up_for(WallTime now) const;

  // At the child.

  /// Whether a command that was handed over is for receive().
  bool is_copy(BytesView command) const { return index_ && command.starts_with('\0'); }
  /// Says whether it has completed the group.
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
  /// The copied keys that the entry has written, each with a digest of its value before. Replicas agree on what has
  /// changed, but one may write a value again that another knows to be there.
  std::map<Bytes, std::optional<uint64_t>, std::less<>> noted_;
};

}  // namespace asterism::group_set
