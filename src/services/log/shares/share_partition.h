// What one share group has done with the records of one partition. Pure.
#pragma once

#include <array>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/time.h"
#include "services/log/error.h"

namespace asterism::log {

/// The numbers are those of Kafka's protocol.
enum class Acknowledgement : int8_t { gap = 0, accept = 1, release = 2, reject = 3, renew = 4 };

struct AcknowledgedRange {
  int64_t first = 0, last = 0;
  std::vector<Acknowledgement> kinds;  // one for all offsets, or one for each
  void fields(auto& io) { io(first, last, kinds); }
};

struct AcquiredRange {
  int64_t first = 0, last = 0;
  int16_t deliveries = 0;  // with this one
  bool operator==(const AcquiredRange&) const = default;
  void fields(auto& io) { io(first, last, deliveries); }
};

/// Records from next() on were never delivered. Those before it are done, unless they are **pending**: locked by a
/// holder, or waiting for another delivery.
class SharePartition {
 public:
  using Holder = uint64_t;
  static constexpr Holder nobody = 0;

  /// From start() and encode(); no record is locked. Malformed bytes count as none: the records come again.
  explicit SharePartition(uint64_t start, BytesView encoded = {});
  Bytes encode() const;

  /// All records before it are done.
  uint64_t start() const { return pending_.empty() ? next_ : pending_.front().offset; }
  uint64_t next() const { return next_; }
  size_t pending() const { return pending_.size(); }
  /// How many offsets in [first, end) are not done.
  uint64_t lag(uint64_t first, uint64_t end) const;
  size_t bytes() const { return pending_.capacity() * sizeof(Pending); }
  /// Rises whenever start() or encode() changes.
  uint64_t changes() const { return changes_; }

  /// Ends locks and handovers that have expired. Gives up the unlocked records that lie before `log_start` or have had
  /// all their deliveries. Returns the offsets of the latter.
  std::vector<uint64_t> tidy(Instant now, uint64_t log_start, int16_t deliveries_max);
  /// The first offset that the holder could acquire, or that any could.
  std::optional<uint64_t> wanted(size_t pending_max, Holder holder = nobody) const;

  struct Batch {
    uint64_t first = 0, end = 0;
    std::optional<std::vector<uint64_t>> records{};  // ascending; none: each offset has one
  };
  /// One holder's fetch.
  struct Taking {
    Holder holder = nobody;
    Instant until;  // the locks last
    int64_t records_left = 0;
    bool whole_batches = false;  // it may take more, up to the end of a batch
    size_t pending_max = 0;
    int16_t deliveries_max = 0;
    std::vector<AcquiredRange> acquired{};
    bool is_done = false;
  };
  /// Locks records of the batch, and passes over its offsets that have none. Returns whether it has locked one. Batches
  /// must come in order, from the one with wanted() on. A record's last of three or more deliveries is one of its own:
  /// a record that kills its consumers must not use up the deliveries of others.
  bool offer(const Batch& batch, Taking& taking);

  /// While it lasts, a released record is withheld from the holders that have released it, so that they do not use up
  /// its deliveries. There is none if all `fetchers` have released the record.
  struct Handover {
    const std::set<Holder>& fetchers;
    Instant until;
  };
  /// All of them or none; renewed locks last until `until`. Errors: invalid_acknowledgement, record_not_held.
  LogError acknowledge(Holder holder, std::span<const AcknowledgedRange> ranges, Instant until,
                       const Handover& handover);
  void release(Holder holder);
  bool is_held_by(Holder holder) const;

 private:
  struct Pending {
    uint64_t offset = 0;
    int16_t deliveries = 0;  // 0 within a step: it is done
    Holder holder = nobody;
    Instant until{};  // the end of its lock, or without a holder that of its handover; else zero
    /// The low bits of the latest holders that have released it, the last one first. Four suffice for five deliveries.
    std::array<uint32_t, 4> releasers{};

    bool was_released_by(Holder one) const;
    bool is_free_for(Holder one) const;
    void hand_over(const Handover& handover);
  };

  bool decode(BytesView encoded);
  std::span<Pending> within(uint64_t first, uint64_t end);
  bool take(Pending& record, Taking& taking, bool& has_begun);
  void take_new(const Batch& batch, Taking& taking, bool& has_begun);
  LogError check(Holder holder, std::span<const AcknowledgedRange> ranges);
  void remove_done();

  uint64_t next_;
  std::vector<Pending> pending_;  // by offset
  uint64_t changes_ = 0;
};

}  // namespace asterism::log
