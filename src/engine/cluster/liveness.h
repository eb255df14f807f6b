// Tells which nodes are up. In a small cluster a node pings all others. In a large one it pings some neighbours, and
// the pings carry rumours of the rest (liveness_gossip.cc).
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "engine/base/defects.h"
#include "engine/cluster/failure_detector.h"
#include "engine/cluster/feature_level.h"
#include "engine/cluster/node_verdict.h"
#include "engine/cluster/rpc.h"

namespace asterism {

/// What a node believes of the others. Used by one core.
class Liveness {
 public:
  static constexpr Duration ping_every = 200ms;
  /// Nodes that are down are asked more often: coming back should be noticed soon.
  static constexpr Duration ping_down_every = 50ms;
  static constexpr Duration ping_timeout = 1s;

  /// Registers its RPC handlers. The arguments must outlive it.
  Liveness(NodeId self, Executor& executor, Rpc& rpc, Log log, Defects defects = {});
  ~Liveness();

  /// What this node tells the others with each ping: the feature level that it supports.
  void announce(FeatureLevel level) { own_level_ = level; }
  /// What a node that is up has told; nothing before it has.
  std::optional<FeatureLevel> level_of(NodeId node) const;

  /// How a node's Raft groups are, which it tells with each ping too.
  enum class Groups : uint8_t { running = 0, stopped = 1, recovering = 2 };
  void announce(std::function<Groups()> groups) { own_groups_ = std::move(groups); }
  Groups groups_of(NodeId node) const;
  /// Called when another node tells something else than before.
  void on_groups_change(std::function<void(NodeId)> listener) { on_groups_change_ = std::move(listener); }
  /// This node's verdict, which its pings carry from now on.
  void announce(NodeVerdict verdict) { own_verdict_ = verdict; }
  /// What the node has announced; `well` if it does not answer.
  NodeVerdict verdict_of(NodeId node) const;
  /// The other nodes whose latest verdict was not `well`, also those that no longer answer.
  const std::map<NodeId, NodeVerdict>& unwell() const { return unwell_; }
  /// The nodes that have pinged this one, watched or not.
  std::vector<NodeId> callers() const;
  /// Whether other nodes answer this one, and none has pinged it for some seconds. They count it as down.
  bool is_unreachable() const;

  /// Starts to watch a node; again: nothing happens.
  void watch(NodeId node);
  void forget(NodeId node);
  /// Whether only neighbours are pinged from now on.
  void use_gossip(bool gossips);
  /// This node passes on no rumour of another one. Otherwise two datacenters that are cut off from one another would
  /// hear through their witness that all is well.
  void stop_relaying() { relays_ = false; }
  /// Whether a node that does so has pinged this one lately.
  bool hears_gossip() const;
  /// How many nodes are pinged now.
  size_t pinged() const { return pinged_.size(); }
  /// Whether the node answers, and has not asked to be treated as down (Standing::absent). Oneself is always up.
  bool up(NodeId node) const;
  bool answers(NodeId node) const;
  /// Whether a watched node counts as down only because its first ping is under way, for ping_timeout at most.
  bool awaits_first_ping() const;
  /// Nodes of which `is_gone` says so are told that they are no members any more; `told` is called where this node is.
  void on_removal(std::function<bool(NodeId)> is_gone, std::function<void()> told) {
    is_gone_ = std::move(is_gone);
    told_gone_ = std::move(told);
  }
  /// Called when a node that is watched goes up or down.
  void on_change(std::function<void(NodeId, bool up)> listener) { listeners_.push_back(std::move(listener)); }

 private:
  struct Peer {
    bool watched = false, answers = false, has_called = false;
    bool is_absent = false;  // by its latest verdict
    bool said_up = false;    // by rumours
    Groups groups = Groups::running;
    std::optional<FeatureLevel> level;
  };
  struct Pinged;
  struct Gossip;

  void begin_pings(NodeId node);
  Task<void> ping_loop(NodeId node, Pinged& pinged);
  Task<Status> ping(NodeId node);
  Result<Bytes> answer_ping(const RpcRequest& request);
  Task<void> judge_loop();
  void judge(NodeId node);
  uint8_t own_condition() const;
  void note_condition(NodeId node, uint8_t condition);

  // liveness_gossip.cc
  Task<Status> exchange_rumours(NodeId node, Pinged& pinged);
  Result<Bytes> answer_gossip(const RpcRequest& request);
  Status hear_rumours(ByteReader& in);
  void refresh_own_rumour(uint64_t above = 0);
  void believe(NodeId node, bool up);
  void spread_soon();
  void tend_gossip();
  void choose_neighbours();
  void accuse(NodeId node, Pinged& pinged);
  void look_further();
  void forget_rumours();

  NodeId self_;
  Executor& executor_;
  Rpc& rpc_;
  Log log_;
  Defects defects_;
  FailureDetector detector_;
  std::map<NodeId, Peer> peers_;
  std::unique_ptr<Gossip> gossip_;
  std::map<NodeId, std::unique_ptr<Pinged>> pinged_;
  Instant pinged_at_ = executor_.now();  // by any node
  FeatureLevel own_level_ = newest_feature_level;
  bool relays_ = true;
  NodeVerdict own_verdict_;
  std::map<NodeId, NodeVerdict> unwell_;
  std::function<Groups()> own_groups_;
  std::function<void(NodeId)> on_groups_change_;
  std::vector<std::function<void(NodeId, bool)>> listeners_;
  std::function<bool(NodeId)> is_gone_;
  std::function<void()> told_gone_;
  TaskGroup tasks_;
};

}  // namespace asterism
