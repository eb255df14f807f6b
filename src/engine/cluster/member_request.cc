// Which nodes may come and leave, and how they enter and quit a change of members. Part of ClusterState.
#include <algorithm>
#include <ranges>

#include "engine/cluster/cluster_state.h"
#include "engine/cluster/defects.h"

namespace asterism {

bool MemberChange::concerns(NodeId node) const {
  return !comes.empty() ? comes.contains(node) : !leaves.empty() ? leaves.contains(node) : node == moves;
}

bool MemberChange::asks(NodeId node) const {
  if (ready || said_ready.contains(node)) return false;
  return comes.empty() ? departs(node) && !is_dead(node) : joins(node);
}

Status ClusterState::check_may_join() const {
  const bool only_joins = change_ && !change_->comes.empty() && change_->leaves.empty() && !change_->cancelled;
  return only_joins && rules().has_machines ? Status() : check_no_change();
}

/// Adds the joiner to `change`, and its own tokens to those of the earlier joiners.
Status ClusterState::plan_joiner(MemberRequest::Joiner joiner, MemberChange& change, std::set<int64_t>& tokens) const {
  NodeInfo& node = joiner.node;
  if (!node.id || this->node(node.id) != nullptr || removed_.contains(node.id) || change.comes.contains(node.id))
    return fail(ErrorCode::already_exists, "node id {} was used before", node.id);
  const auto has_name = [&](const auto& entry) { return entry.second.name == node.name; };
  if (std::ranges::any_of(nodes_, has_name) || std::ranges::any_of(change.comes, has_name) ||
      (witness_ && witness_->name == node.name))
    return fail(ErrorCode::already_exists, "there is a node {} already", node.name);
  const auto is_taken = [&](int64_t token) {
    return token == INT64_MIN || ring_.tokens().contains(token) || tokens.contains(token);
  };
  if (joiner.replaces) {
    const auto old = nodes_.find(joiner.replaces);
    if (old == nodes_.end()) return fail(ErrorCode::not_found, "node {} is not a member", joiner.replaces);
    if (!old->second.place.shares_rack(node.place))
      return fail(ErrorCode::invalid_argument, "{} must stand where {} stood: in datacenter {} and rack {}", node.name,
                  old->second.name, old->second.place.datacenter, old->second.place.rack);
    if (!change.leaves.insert(joiner.replaces).second)
      return fail(ErrorCode::invalid_argument, "{} is replaced twice", old->second.name);
    node.tokens = old->second.tokens;
  } else if (node.tokens.empty() || std::ranges::any_of(node.tokens, is_taken)) {
    return fail(ErrorCode::invalid_argument, "{} has no tokens of its own", node.name);
  }
  tokens.insert(node.tokens.begin(), node.tokens.end());
  change.comes.emplace(node.id, std::move(node));
  return {};
}

/// After the change every further node of a machine must have its first node, in the same rack.
Status ClusterState::check_machines(const MemberChange& change) const {
  const auto stays = [&](NodeId id) -> const NodeInfo* {
    if (change.joins(id)) return &change.comes.at(id);
    return nodes_.contains(id) && !change.leaves.contains(id) ? &nodes_.at(id) : nullptr;
  };
  for (const auto* nodes : {&nodes_, &change.comes}) {
    for (const auto& [id, node] : *nodes) {
      if (!node.place.machine || stays(id) == nullptr) continue;
      const NodeInfo* first = stays(node.place.machine);
      if (first == nullptr || first->place.machine || !first->place.shares_rack(node.place))
        return fail(ErrorCode::invalid_argument, "{} needs {} as the first node of its machine, in the same rack",
                    node.name, name_of(node.place.machine));
    }
  }
  return {};
}

Status ClusterState::check_enough_stay(const MemberChange& change) const {
  // Without machines, a node that takes the place of another one takes all its shards.
  if (change.leaves.empty() || (change.replaces() && !rules().has_machines)) return {};
  const Ring rest = ring_after(change);
  if (rest.places().empty())
    return fail(ErrorCode::invalid_argument, "{} is the only {}", name_of(*change.leaves.begin()),
                change.leaves.size() == 1 ? "node" : "machine");
  for (const auto& [id, shard] : shards_) {
    const size_t replicas = (shard.moving() ? shard.target : shard.replicas).size();
    if (placement_(shard.scope, shard.range.to, rest).size() < replicas)
      return fail(ErrorCode::invalid_argument,
                  "keyspace {} has {} replicas, for which too few nodes would be left: add a node first, or lower its "
                  "replication factor",
                  shard.scope, replicas);
  }
  return {};
}

Status ClusterState::change_members(uint64_t index, MemberRequest request) {
  if (request.comes.empty() && request.leaves.empty()) return fail(ErrorCode::invalid_argument, "no node is named");
  if (concerns_witness(request)) return change_witness(index, std::move(request));
  const auto replaces = [](const MemberRequest::Joiner& joiner) { return bool(joiner.replaces); };
  const bool only_joins = request.leaves.empty() && std::ranges::none_of(request.comes, replaces);
  TRY_STATUS(only_joins ? check_may_join() : check_no_change());
  const bool enters = change_.has_value();
  MemberChange change = change_.value_or(MemberChange());
  std::set<int64_t> tokens;
  for (const auto& [id, node] : change.comes) tokens.insert(node.tokens.begin(), node.tokens.end());
  std::vector<NodeId> newcomers, splitters;
  for (MemberRequest::Joiner& joiner : request.comes) {
    newcomers.push_back(joiner.node.id);
    if (!joiner.replaces) splitters.push_back(joiner.node.id);
    TRY_STATUS(plan_joiner(std::move(joiner), change, tokens));
  }
  for (const NodeId node : request.leaves) {
    if (!nodes_.contains(node)) return fail(ErrorCode::not_found, "node {} is not a member", node);
    change.leaves.insert(node);
  }
  TRY_STATUS(check_machines(change));
  TRY_STATUS(check_sides(change));
  TRY_STATUS(check_enough_stay(change));

  // Those that have said so before need not say it again.
  if (change.ready)
    for (const auto& [id, node] : change_->comes) change.said_ready.insert(id);
  change.dead = change.ready = request.dead && change.comes.empty();
  change.late_votes = only_joins && rules().has_late_votes && !defects_.has(defect::vote_before_membership);
  change_ = std::move(change);
  ++members_version_;
  for (const NodeId node : splitters)
    for (const int64_t token : change_->comes.at(node).tokens) split_at(token);
  if (enters)
    begin_moves(change_->began, newcomers, GroupMap::Moves::kept);
  else
    begin_moves(index, newcomers);
  return {};
}

/// Ends the join of a node's machine. False where no other would go on, so that the whole change must be turned back.
bool ClusterState::withdraw(NodeId node) {
  if (change_->comes.empty() || change_->replaces()) return false;
  if (change_->withdrawn.contains(node)) return true;
  std::set<NodeId> withdrawn = change_->withdrawn;
  for (const NodeId each : nodes_of_machine(node))
    if (change_->comes.contains(each)) withdrawn.insert(each);
  if (withdrawn.size() == change_->comes.size()) return false;
  change_->withdrawn = std::move(withdrawn);
  update_ready();
  begin_moves(change_->began, {}, GroupMap::Moves::kept);
  return true;
}

void ClusterState::note_ready(NodeId node) {
  if (!change_ || !change_->asks(node)) return;
  change_->said_ready.insert(node);
  update_ready();
}

void ClusterState::update_ready() {
  const auto is_asked = [&](NodeId node) { return change_->asks(node); };
  if (std::ranges::any_of(change_->comes | std::views::keys, is_asked)) return;
  if (std::ranges::any_of(change_->leaves, is_asked)) return;
  change_->ready = true;
  change_->said_ready.clear();
}

}  // namespace asterism
