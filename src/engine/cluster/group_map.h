// The consensus groups of services: partitions of topics and the like. Says where each lies, its leader, and where it
// moves as members change. A part of section "cluster", and as deterministic; pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/base/id.h"
#include "engine/base/result.h"
#include "engine/cluster/replay.h"
#include "engine/cluster/spread.h"
#include "engine/cluster/stretch.h"

namespace asterism {

namespace meta {
class Group;
}

/// A Raft group. It moves when its leader has made the target its voters and says so.
struct GroupInfo {
  ShardId id;
  std::string scope;             // what it is a part of, in the terms of its service: "topic/" and an id
  uint32_t number = 0;           // within the scope
  uint32_t copies = 1;           // that are wanted; there are fewer where members are
  std::vector<NodeId> replicas;  // the first one leads where it can
  std::vector<NodeId> target;    // that it shall have; empty where it does not move
  Epoch epoch{1};                // rises when replicas or target change
  uint64_t made = 0;             // when, as index in the metadata log
  NodeId leader;                 // the latest that told of itself, and its term
  uint64_t term = 0;
  bool copied = false;         // its target has caught up, and waits for the end of a join to get its vote
  bool assigned = false;       // an operator chose its replicas: it moves only when one of their nodes leaves
  bool reassigning = false;    // an operator chose its target
  std::vector<NodeId> away{};  // former replicas on a side that is out: they keep their copies for its return

  bool moving() const { return !target.empty(); }
  /// What its voters shall be.
  const std::vector<NodeId>& wanted() const { return moving() ? target : replicas; }
  bool has_replica(NodeId node) const;
  /// A replica, one that it shall have, or one that is away.
  bool holds(NodeId node) const;
};

/// The replicas that a group shall have, the leader first, unless it has changed since that epoch.
struct GroupPlacement {
  ShardId id;
  Epoch epoch;
  std::vector<NodeId> replicas;
};

class GroupMap {
 public:
  using Members = NodePlaces;

  const std::map<ShardId, GroupInfo>& all() const { return groups_; }
  /// Null where there is none.
  const GroupInfo* find(ShardId id) const;
  /// Without those that are copied.
  size_t moving() const;

  /// Places each group on distinct machines, and in distinct datacenters and racks as far as there are enough, on the
  /// members with the fewest. Members that are `down` get only a minority of a group's replicas, as far as there are
  /// others. Groups that are `assigned` keep the replicas that they come with.
  void create(std::vector<GroupInfo> groups, const Members& members, MemberRules rules = {},
              const std::vector<NodeId>& down = {});
  void drop(const std::string& scope);
  /// Whether the moves that are under way are planned anew, or go on as far as they can.
  enum class Moves : uint8_t { replanned, kept };
  /// Has groups move so that they lie on these members alone. Each newcomer gets its share of them. The groups that
  /// move even out the leaders. Cancels all reassignments.
  void aim(const Members& members, const std::vector<NodeId>& newcomers, MemberRules rules = {},
           Moves moves = Moves::replanned);
  /// Has the groups move that stand still and can be spread better.
  void spread(const Members& members);
  /// Has the group move to these replicas, whose number is its `copies` once it has arrived. None: cancels that.
  void reassign(ShardId id, std::vector<NodeId> replicas);
  /// The groups of the scopes want at least so many replicas from now on, and those that lack some begin to move. Lists
  /// that an operator has chosen keep their nodes.
  void raise_copies(const std::set<std::string>& scopes, uint32_t copies, const Members& members);
  /// The groups of the scopes want no more replicas than they have, or are moving to.
  void keep_copies(const std::set<std::string>& scopes);
  /// For balance: the group gets another leader at once, or moves. Nothing happens to one that is assigned or moves.
  void place(const GroupPlacement& placement);
  /// The group's voters are its target. Nothing happens where it has moved on since that epoch.
  void moved(ShardId id, Epoch epoch);
  /// Likewise where its target has caught up.
  void copied(ShardId id, Epoch epoch);
  /// The join is over: the groups that were copied go on moving.
  void resume();
  void led(ShardId id, uint64_t term, NodeId leader);

  // Stretch and homes (group_map_datacenters.cc).

  const Stretch& stretch() const { return stretch_; }
  /// Moves nothing: see replan() and take_side_out().
  void set_stretch(Stretch stretch) { stretch_ = std::move(stretch); }
  /// By home_key().
  const std::map<std::string, Home>& homes() const { return homes_; }
  /// Of one group, of a scope, or with an empty scope of all groups. The narrowest counts.
  static std::string home_key(const std::string& scope, std::optional<uint32_t> number = {});
  /// Moves nothing. A home without a datacenter is removed.
  void set_home(const std::string& key, Home home);
  Home home_of(const GroupInfo& group) const;
  /// Whether the group has as many replicas on one side of a stretched cluster as on the other, unless one is out.
  bool is_stretched(const GroupInfo& group) const;
  /// Replicas by datacenter. Empty for a group that may lie in any.
  using Quota = std::map<std::string, size_t>;
  Quota quota_of(const GroupInfo& group) const;
  /// Whether its replicas fill its quota, as far as there are machines.
  bool has_its_quota(const GroupInfo& group, const Members& members) const;
  /// Has the groups move to their quotas, or to their numbers of copies, and gives all new leaders. Nodes that are
  /// `down` get no new replicas, as far as there are others.
  void replan(const Members& members, const std::vector<NodeId>& down);
  /// The replicas of stretched groups on the side that is out are away at once. Those on `dropped` end, unless a group
  /// has no other. Each such group moves until its voters are the remaining replicas.
  void take_side_out(const Members& members, const std::vector<NodeId>& dropped);
  /// For a rescue: ends the stretch, and makes replicas of all nodes that may have a copy.
  void give_stretch_up();

  static void to_proto(const GroupInfo& group, meta::Group& out);
  void add_from_proto(const meta::Group& in);

 private:
  std::map<NodeId, size_t> load(const Members& members) const;

  std::map<ShardId, GroupInfo> groups_;
  Stretch stretch_;
  std::map<std::string, Home> homes_;
};

}  // namespace asterism
