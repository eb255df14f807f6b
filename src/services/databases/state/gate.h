// Decides when an answer of the primary may go to its client. Pure. See docs/internals/databases.md.
#pragma once

#include <algorithm>

#include "engine/base/time.h"

namespace asterism::databases {

class Gate {
 public:
  static constexpr Duration lease = 1s;
  /// How long a new primary waits after its claim. The margin is for clocks that run at different rates.
  static constexpr Duration takeover_wait = lease + lease / 4;

  /// Taken after an answer was read from the server.
  struct Ticket {
    Instant at;
    uint64_t early_commits = 0;  // that the server had logged by then: see EarlyCommits
  };

  /// Tickets arrive in the order in which they were taken.
  void arrive(Ticket ticket) { latest_ = ticket; }
  Ticket latest() const { return latest_; }
  bool admits(Ticket ticket) const { return holds_ == 0 && ticket.at < lease_end_ && ticket.early_commits <= settled_; }

  /// Nothing is admitted until each hold() has had its release().
  void hold() { ++holds_; }
  void release() { --holds_; }
  bool is_held() const { return holds_ > 0; }

  /// True before the lease ends, so that steady readers never wait, and false while no answers arrive.
  bool wants_renewal() const { return latest_.at + lease / 2 > lease_end_; }
  /// The group has confirmed the primary's epoch, in its reply to a request that was sent at this time.
  void renew(Instant sent_at) { lease_end_ = std::max(lease_end_, sent_at + lease); }

  bool wants_settling() const { return latest_.early_commits > settled_; }
  /// The group has the WAL of so many early commits.
  void settle(uint64_t early_commits) { settled_ = early_commits; }

 private:
  Ticket latest_;
  Instant lease_end_;
  uint64_t settled_ = 0;
  uint32_t holds_ = 0;
};

}  // namespace asterism::databases
