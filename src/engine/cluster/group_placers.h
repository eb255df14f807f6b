// Chooses the replicas and the leaders of groups. Internal to the sources of GroupMap.
#pragma once

#include <algorithm>
#include <set>
#include <tuple>

#include "engine/cluster/group_map.h"
#include "engine/cluster/node_sets.h"
#include "engine/cluster/quota.h"

namespace asterism {

/// Chooses the members that get replicas, and counts the replicas that each member holds.
class ReplicaPlacer {
 public:
  ReplicaPlacer(const GroupMap::Members& members, std::map<NodeId, size_t> held, MemberRules rules = {})
      : members_(members), held_(std::move(held)), machines_(count_machines(members)), spreads_(rules.spreads_groups) {
    std::map<std::pair<std::string_view, std::string_view>, NodeId> racks;
    for (const auto& [node, place] : members) {
      candidates_.push_back(node);
      by_load_.emplace(held_.at(node), node);
      racks.try_emplace({place.datacenter, place.rack}, node);
    }
    for (const auto& [name, node] : racks) racks_.push_back(&members.at(node));
  }

  size_t held(NodeId node) const { return held_.at(node); }

  void fill(std::vector<NodeId>& replicas, size_t copies) {
    while (replicas.size() < std::min(copies, machines_)) {
      replicas.push_back(spreads_ ? least_crowded_member(replicas) : in_new_rack(replicas));
      count(replicas.back(), +1);
    }
  }

  /// Applies fit_quota() to `nodes`. It prefers the group's replicas, including those that are away, to other nodes.
  void fit(std::vector<NodeId>& nodes, const GroupInfo& group, const GroupMap::Quota& quota,
           const std::vector<NodeId>& down = {}) {
    std::vector<NodeId> former = group.replicas;
    former.insert(former.end(), group.away.begin(), group.away.end());
    std::vector<NodeId> fitted = fit_quota(nodes, former, quota, members_, down, by_load());
    for (const NodeId node : without(nodes, fitted))
      if (members_.contains(node)) count(node, -1);
    for (const NodeId node : without(fitted, nodes)) count(node, +1);
    nodes = std::move(fitted);
  }

  /// Drops the most crowded replicas until `copies` are left. A tie drops the last one.
  void trim(std::vector<NodeId>& replicas, size_t copies) {
    while (replicas.size() > copies) {
      const auto crowded = [&](NodeId node) { return crowding(node, replicas, members_); };
      const NodeId dropped = *std::ranges::max_element(replicas.rbegin(), replicas.rend(), {}, crowded);
      std::erase(replicas, dropped);
      count(dropped, -1);
    }
  }

  /// Moves replicas off `down` nodes, but only until a majority is up: they do not move back when those nodes return.
  void keep_majority_up(std::vector<NodeId>& replicas, const std::vector<NodeId>& down) {
    for (const NodeId node : down) {
      if (2 * without(replicas, down).size() > replicas.size()) return;
      if (!contains(replicas, node)) continue;
      const NodeId to = least_crowded(without(candidates_, down), without(replicas, {node}), members_, by_load());
      if (to) move(replicas, {.from = node, .to = to});
    }
  }

  void spread(std::vector<NodeId>& replicas) {
    const auto has_better_rack = [&](NodeId from) {
      return least_crowding(without(replicas, {from})) < crowding(from, replicas, members_);
    };
    if (!spreads_ || std::ranges::none_of(replicas, has_better_rack)) return;
    while (const auto better = better_spread(candidates_, replicas, members_, by_load())) move(replicas, *better);
  }

  /// Returns the busiest of the `givers` whose replica can move to `newcomer` without harm to the spread, or 0.
  NodeId busiest_for(NodeId newcomer, const std::vector<NodeId>& replicas, const std::vector<NodeId>& givers) const {
    NodeId busiest;
    for (NodeId node : givers) {
      if (machine_has_copy(newcomer, replicas, members_, node)) continue;
      if (spreads_ && !keeps_spread({.from = node, .to = newcomer}, replicas, members_)) continue;
      if (!busiest || held(node) > held(busiest)) busiest = node;
    }
    return busiest;
  }

  void move(std::vector<NodeId>& replicas, CopyMove step) {
    std::ranges::replace(replicas, step.from, step.to);
    count(step.from, -1);
    count(step.to, +1);
  }

 private:
  void count(NodeId node, int change) {
    size_t& held = held_.at(node);
    by_load_.erase({held, node});
    held += static_cast<size_t>(change);
    by_load_.emplace(held, node);
  }

  /// Returns the crowding that one more replica would have in the best rack, whether or not a machine is free there.
  Crowding least_crowding(const std::vector<NodeId>& replicas) const {
    std::vector<const NodePlace*> taken;
    for (const NodeId node : replicas) taken.push_back(&members_.at(node));
    Crowding least{.in_datacenter = SIZE_MAX};
    for (const NodePlace* rack : racks_) {
      Crowding found;
      for (const NodePlace* place : taken) {
        found.in_datacenter += place->datacenter == rack->datacenter;
        found.in_rack += place->shares_rack(*rack);
      }
      least = std::min(least, found);
    }
    return least;
  }

  /// Returns the same member as least_crowded() by load, but usually examines only a few members.
  NodeId least_crowded_member(const std::vector<NodeId>& replicas) const {
    const Crowding least = least_crowding(replicas);
    for (const auto& [held, node] : by_load_)
      if (!machine_has_copy(node, replicas, members_) && crowding(node, replicas, members_) == least) return node;
    return least_crowded(candidates_, replicas, members_, by_load());
  }

  NodeRank by_load() const {
    return [this](NodeId node) { return held(node); };
  }

  /// Chooses a member when MemberRules::spreads_groups is off. This rule considers racks, but not datacenters.
  NodeId in_new_rack(const std::vector<NodeId>& replicas) const {
    NodeId best;
    std::tuple<bool, size_t> best_rank{};
    for (const auto& [node, place] : members_) {
      if (machine_has_copy(node, replicas, members_)) continue;
      const std::tuple rank{crowding(node, replicas, members_).in_rack > 0, held(node)};
      if (!best || rank < best_rank) std::tie(best, best_rank) = std::tuple{node, rank};
    }
    return best;
  }

  const GroupMap::Members& members_;
  std::vector<NodeId> candidates_;
  std::map<NodeId, size_t> held_;
  std::set<std::pair<size_t, NodeId>> by_load_;
  std::vector<const NodePlace*> racks_;
  const size_t machines_;
  const bool spreads_;
};

/// Counts the groups that each member shall lead.
class LeaderPlacer {
 public:
  /// Both arguments must outlive the placer.
  LeaderPlacer(const GroupMap& groups, const GroupMap::Members& members) : groups_(groups), members_(members) {}

  void add(std::string_view scope, NodeId leader) { count(scope, leader, +1); }
  void remove(std::string_view scope, NodeId leader) { count(scope, leader, -1); }

  /// Chooses the leader and puts it first: the replica in the group's home that leads the fewest groups of the scope,
  /// then the fewest of all groups. The present leader wins a tie.
  void choose_anew(const GroupInfo& group, std::vector<NodeId>& replicas) {
    const std::string_view scope = group.scope;
    const NodeId present = group.replicas.empty() ? NodeId{} : group.replicas.front();
    const std::vector<NodeId> at_home = nodes_in(groups_.home_of(group).datacenter, replicas, members_);
    count(scope, replicas.front(), -1);
    const auto rank = [&](NodeId node) {
      return std::tuple{!contains(at_home, node), in_scope_[{scope, node}], in_all_[node], node != present};
    };
    std::iter_swap(replicas.begin(), std::ranges::min_element(replicas, {}, rank));
    count(scope, replicas.front(), +1);
  }

 private:
  void count(std::string_view scope, NodeId leader, int change) {
    in_scope_[{scope, leader}] += change;
    in_all_[leader] += change;
  }

  const GroupMap& groups_;
  const GroupMap::Members& members_;
  std::map<std::pair<std::string_view, NodeId>, int> in_scope_;
  std::map<NodeId, int> in_all_;
};

}  // namespace asterism
