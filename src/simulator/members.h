// Nodes that join, leave, are replaced, are removed, get other tokens and get a newer version during a run.
#pragma once

#include "simulator/cluster.h"

namespace asterism::simulation {

enum class MemberStep : uint8_t {
  add,
  decommission,
  replace,
  remove,
  rebalance,  // a member gets other tokens, at random
  upgrade,    // every node gets the newer version in turn; where a plan has it, they begin with the older one
};

/// Which changes of members a run has, one after the other.
struct MemberPlan {
  struct Step {
    MemberStep what = MemberStep::add;
    std::optional<Duration> cancelled_after = {};
    /// Of an `add`: so many more nodes begin to join a moment later. Some are further nodes of machines, and some joins
    /// are cancelled.
    uint32_t companions = 0;
  };
  std::vector<Step> steps;
  Duration pause_most = 3s;  // before each
  /// No other faults: moves take a moment, within which a node that hears late of them goes on as before.
  bool calm = false;

  static MemberPlan from(Random& random);
  size_t spares() const;  // machines that steps need
  /// A node that is replaced or removed takes what only it stored with it.
  bool loses_disks() const;
  bool upgrades() const;
  std::string describe() const;
};

class MemberLoad {
 public:
  /// `on_late` is told of a node that from now on, for that long, does not hear what the leader of the metadata
  /// decides.
  MemberLoad(SimulatedCluster& cluster, Verdict& verdict, MemberPlan plan,
             std::function<void(size_t node, Duration time)> on_late);

  void start();
  /// No further change begins; the one under way goes on until it is done.
  void stop() { stopping_ = true; }
  bool ended() const { return !working_; }

 private:
  Task<void> work();
  Task<void> carry_out(MemberPlan::Step step, NodeId machine = {});
  Task<void> accompany();
  Task<void> start_late(size_t subject);
  Task<void> wait_for_replicas();
  Task<void> upgrade();
  Task<void> rebalance(MemberPlan::Step step);
  std::vector<int64_t> other_tokens(const std::vector<int64_t>& tokens);
  Task<bool> reaches_level(FeatureLevel level);
  Task<bool> begin(MemberStep what, size_t subject, size_t replaced, NodeInfo info);
  Task<bool> ask(std::function<Task<Status>(Node&, Instant)> request);
  Task<void> finish(MemberPlan::Step step, size_t subject);
  void delay_news(size_t late, Duration time);
  std::optional<size_t> bystander(const ClusterState& state, NodeId subject, const std::vector<int64_t>& tokens);
  const ClusterState* freshest();

  SimulatedCluster& cluster_;
  Verdict& verdict_;
  MemberPlan plan_;
  std::function<void(size_t, Duration)> on_late_;
  sim::SeededRandom random_;
  size_t used_ = 0;    // spare machines
  uint64_t seen_ = 0;  // the latest index of the metadata
  std::string refusal_;
  bool stopping_ = false, working_ = false;
};

}  // namespace asterism::simulation
