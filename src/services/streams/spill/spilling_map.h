// An ordered map that may be larger than its memory: it writes what it holds as a run whenever that is too much.
#pragma once

#include "engine/storage/ordered_map.h"
#include "services/streams/spill/merged_runs.h"

namespace asterism::streams {

/// How much something holds in memory, and where the rest goes.
struct Spill {
  ScratchFolder* folder = nullptr;  // null: all stays in memory. It must outlive what spills
  uint64_t bytes_max = UINT64_MAX;
};

/// No value is empty, and a visit must not read the map. Once it has_files(), every call may block, and so does its
/// destruction. After an error it can only be destroyed. Errors: those of MergedRuns.
class SpillingMap final : public OrderedMap {
 public:
  SpillingMap(Spill spill, Fold fold) : spill_(spill), fold_(fold) {}

  /// Only with Fold::newest.
  Result<std::optional<Bytes>> get(BytesView key) const override;
  Status scan(BytesView from, BytesView to, const Visit& visit) const override;
  Status apply(std::span<const Change> changes) override;
  /// Folds the value with those that the key has.
  Status put(Bytes key, Bytes value);

  /// An estimate, without the few blocks that each run holds.
  uint64_t memory_bytes() const { return held_bytes_ + filter_.size() * sizeof(uint64_t); }
  bool has_files() const { return !runs_.empty(); }

 private:
  struct Stored {
    std::unique_ptr<Run> run;
    /// Both include those of the runs that it was merged from.
    uint64_t writes = 0;  // calls of write_held()
    uint64_t seeks = 0;
  };
  /// A key's bits in the filter.
  struct Mark {
    size_t word = 0;
    uint64_t bits = 0;
  };

  Mark mark_of(BytesView key) const;
  Status write_held();
  Status merge_from(size_t first) const;
  Status merge_if_worthwhile() const;

  Spill spill_;
  Fold fold_;
  std::map<Bytes, Bytes, std::less<>> held_;
  uint64_t held_bytes_ = 0;
  /// A Bloom filter of the keys in all runs, for get(). Its size is fixed, so it helps less as they become more.
  std::vector<uint64_t> filter_;
  /// The oldest first. Reads merge them too.
  mutable std::vector<Stored> runs_;
};

}  // namespace asterism::streams
