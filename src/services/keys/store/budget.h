// Bounds the time and memory of one command, script or transaction, by counts that are equal on all replicas. Pure.
#pragma once

#include "engine/base/bytes.h"
#include "engine/base/result.h"
#include "services/keys/limits.h"

namespace asterism::keys {

/// The error of all calls is too_large, or closed where the fiber was stopped. The command then ends, and all its
/// changes are dropped. All calls may give way (engine/base/work.h).
class Budget {
 public:
  /// A unit of work is about 100 ns.
  Status spend(uint64_t work) {
    work_ += work;
    if (work_ > check_at_ || (reply_ != nullptr && reply_->size() > reply_limit())) [[unlikely]]
      return check();
    return {};
  }
  /// For copying or comparing them.
  Status spend_on_bytes(uint64_t bytes) { return spend(1 + bytes / 128); }
  /// For an item that stays in memory until the command ends.
  Status hold(uint64_t bytes) {
    held_bytes_ += bytes + item_overhead_bytes;
    return held_bytes_ > held_limit() ? exceeded() : spend_on_bytes(bytes);
  }
  /// spend() checks the size of this buffer from now on. Returns the one before.
  const Bytes* watch_reply(const Bytes* reply) { return std::exchange(reply_, reply); }
  /// Fails early where a reply of this size would fail later.
  Status expect_reply(uint64_t bytes) { return bytes > reply_limit() ? exceeded() : Status(); }
  uint64_t reply_limit() const { return is_large ? large_bytes_max : reply_bytes_max; }
  uint64_t work() const { return work_; }
  /// Passes on what was spent since the last time. Returns as spend_work().
  bool report_work();

  uint64_t instructions = script_instructions_max;
  /// The limits of large values apply, and such values are stored in pieces.
  bool is_large = false;
  /// A call has failed at a limit of bytes.
  bool lacks_room = false;

 private:
  static constexpr uint64_t item_overhead_bytes = 80, reported_every_work = 1000;

  uint64_t held_limit() const { return is_large ? large_held_bytes_max : held_bytes_max; }
  Status check();
  Status exceeded();

  uint64_t work_ = 0, held_bytes_ = 0;
  uint64_t reported_ = 0, check_at_ = reported_every_work;
  const Bytes* reply_ = nullptr;
};

}  // namespace asterism::keys
