// Compares a node's wall clock with those of other machines, and sets its AgreedClock. See docs/internals/clocks.md.
#pragma once

#include "engine/cluster/member.h"

namespace asterism {

/// The median of the closest `majority` of the clocks, if those lie within the tolerance of one another.
std::optional<WallTime> majority_time(std::vector<WallTime> clocks, size_t majority, Duration tolerance);

/// Used by one core.
class ClockWatch {
 public:
  /// Of the machines that are compared, this node's included.
  static constexpr size_t machines_max = 5;

  /// Registers its RPC handler.
  explicit ClockWatch(Member& member);
  ~ClockWatch();

  /// The clock is not trusted from here on, until a majority has agreed on the time.
  void start();
  void stop() { tasks_.cancel(); }

 private:
  /// What other machines have answered, as offsets from this machine's monotonic clock.
  struct Round {
    size_t machines = 1;  // whether or not they have answered
    std::vector<WallTime> clocks{};
    std::vector<WallTime> agreed{};  // by machines that know such a time
  };

  Bytes answer() const;
  std::vector<NodeId> witnesses() const;
  Task<void> run();
  Task<void> ask(NodeId node, Round& round);
  Task<void> compare();
  void judge(const Round& round);
  void estimate(const std::vector<WallTime>& clocks, Duration tolerance);
  Task<void> recall_time();
  Task<void> remember_time();
  void report(bool is_off);

  Member& member_;
  AgreedClock& clock_;
  std::optional<WallTime> remembered_;  // the agreed time that the disk has
  bool has_estimate_ = false;           // from a clock that is not before that
  bool is_reported_off_ = false;
  bool has_new_witness_ = false;  // since the last comparison began
  WaitQueue news_;
  TaskGroup tasks_;
};

}  // namespace asterism
