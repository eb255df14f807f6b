// How members change: which shards move, and what each step of a move does. Part of ClusterState.
#include <algorithm>

#include "engine/cluster/cluster_state.h"
#include "engine/cluster/defects.h"
#include "engine/cluster/node_sets.h"

namespace asterism {

bool Shard::has_replica(NodeId node) const { return contains(replicas, node); }
bool Shard::holds(NodeId node) const { return has_replica(node) || contains(target, node); }
bool Shard::answers(NodeId node) const { return has_replica(node) || (settling && contains(target, node)); }

std::vector<NodeId> Shard::holders() const {
  std::vector<NodeId> all = replicas;
  for (NodeId node : without(target, replicas)) all.push_back(node);
  return all;
}

std::vector<NodeId> Shard::movers() const {
  if (!stand_ins.empty()) return stand_ins;
  std::vector<NodeId> coming = without(target, replicas);
  if (coming.empty() && moving()) coming.push_back(target.front());
  return coming;
}

size_t ClusterState::moving() const { return moving_shards() + groups_.moving(); }

size_t ClusterState::moving_shards() const {
  if (!derived_.moving)
    derived_.moving = std::ranges::count_if(shards_, [](const auto& entry) { return entry.second.moving(); });
  return *derived_.moving;
}

NodeId ClusterState::next_node() const {
  NodeId last;
  if (!nodes_.empty()) last = nodes_.rbegin()->first;
  if (!removed_.empty()) last = std::max(last, *removed_.rbegin());
  if (change_ && !change_->comes.empty()) last = std::max(last, change_->comes.rbegin()->first);
  if (witness_) last = std::max(last, witness_->id);
  return NodeId{last.value + 1};
}

Status ClusterState::check_no_change() const {
  if (!change_) return {};
  const NodeInfo* subject = node(change_->subject());
  return fail(ErrorCode::already_exists, "one change of members at a time: {} is {}{}", subject->name,
              !change_->comes.empty() ? "joining"
              : change_->moves        ? "being rebalanced"
                                      : "leaving",
              change_->cancelled ? ", on its way back" : "");
}

Ring ClusterState::target_ring() const { return change_ && !change_->cancelled ? ring_after(*change_) : ring_; }

Ring ClusterState::ring_after(const MemberChange& change) const {
  Ring ring = ring_;
  for (const NodeId node : change.leaves) ring.remove(node);
  for (const auto& [id, node] : change.comes)
    if (change.joins(id)) ring.add(id, node.place, node.tokens);
  if (change.moves) {
    ring.remove(change.moves);
    ring.add(change.moves, nodes_.at(change.moves).place, change.tokens);
  }
  return ring;
}

Status ClusterState::move_tokens(uint64_t index, NodeId node, std::vector<int64_t> now, std::vector<int64_t> tokens) {
  TRY_STATUS(check_no_change());
  auto it = nodes_.find(node);
  if (it == nodes_.end()) return fail(ErrorCode::not_found, "node {} is not a member", node);
  std::vector<int64_t> known = it->second.tokens;
  std::ranges::sort(known);
  std::ranges::sort(now);
  std::ranges::sort(tokens);
  if (known != now)
    return fail(ErrorCode::invalid_argument, "the tokens of {} have changed meanwhile", it->second.name);
  const auto taken = [&](int64_t token) {
    const auto owner = ring_.tokens().find(token);
    return token == INT64_MIN || (owner != ring_.tokens().end() && owner->second != node);
  };
  if (tokens.empty() || tokens == known || std::ranges::adjacent_find(tokens) != tokens.end() ||
      std::ranges::any_of(tokens, taken))
    return fail(ErrorCode::invalid_argument, "{} cannot have these tokens", it->second.name);
  change_.emplace();
  change_->moves = node;
  change_->tokens = std::move(tokens);
  change_->ready = true;  // no node is asked
  for (int64_t token : change_->tokens) split_at(token);
  begin_moves(index);
  return {};
}

Status ClusterState::cancel_change(NodeId node) {
  if (!change_ || !change_->concerns(node))
    return fail(ErrorCode::not_found, "{} neither joins nor leaves nor gets other tokens", machine_name(node));
  if (change_->cancelled) return {};
  if (change_->loses_data) return fail(ErrorCode::invalid_argument, "a change with --lose-data cannot be cancelled");
  if (!withdraw(node)) turn_back();
  return {};
}

void ClusterState::turn_back() {
  change_->cancelled = true;
  change_->ready = change_->late_votes = false;
  change_->said_ready.clear();
  begin_moves(change_->began);
}

Status ClusterState::give_up(NodeId dead, bool lose_data) {
  if (!change_) return {};
  const bool passes_over = rules().passes_over_dead;
  if (change_->joins(dead)) {
    if (!passes_over)
      TRY_STATUS(cancel_change(dead));
    else if (!withdraw(dead))
      turn_back();
  }
  if (!change_) return {};
  change_->given_up.insert(dead);
  change_->loses_data |= lose_data;
  const bool leaves = change_->comes.empty() && change_->leaves.contains(dead);
  // Nothing can go back to a dead node, so it leaves after all.
  const bool resumes = leaves && passes_over && std::exchange(change_->cancelled, false);
  if (leaves && !change_->cancelled) {
    change_->dead |= std::ranges::includes(change_->given_up, change_->leaves);
    update_ready();
  }
  if (resumes) begin_moves(change_->began);
  pass_over_dead();
  finish_if_done();
  return {};
}

/// A dead node cannot catch up. It becomes a replica that has missed writes, and all others of the target get them in
/// its place, so that every quorum has them. Where there is no other, only a change that loses data goes on.
void ClusterState::pass_over_dead() {
  if (!change_ || change_->given_up.empty() || !rules().passes_over_dead) return;
  if (defects_.has(defect::wait_for_dead_targets)) return;
  const auto dead = [&](NodeId node) { return change_->is_dead(node); };
  for (auto& [id, shard] : shards_) {
    if (!shard.moving() || std::ranges::none_of(shard.movers(), dead)) continue;
    std::vector<NodeId> living = shard.target;
    std::erase_if(living, dead);
    if (living.empty() && !change_->loses_data) continue;
    shard.stand_ins = std::move(living);
    shard.caught_up.clear();
    shard.settling = false;
    raise_epoch(shard);
    if (shard.stand_ins.empty()) switch_over(shard);
  }
  // No leader is left that could say so. The change that removes these nodes begins the group anew.
  for (const auto& [id, group] : groups_.all()) {
    const bool all_dead = std::ranges::all_of(group.replicas, dead) && std::ranges::all_of(group.target, dead);
    if (change_->loses_data && all_dead) groups_.moved(id, group.epoch);
  }
}

bool ClusterState::has_all_writes(const Shard& shard, const NodeTest& asked, const NodeTest& dead) const {
  struct Counts {
    size_t replicas = 0, asked = 0, dead = 0;
  };
  std::map<std::string_view, Counts> datacenters;
  for (NodeId replica : shard.replicas) {
    const NodeInfo* info = node(replica);
    Counts& counts = datacenters[info != nullptr ? std::string_view(info->place.datacenter) : ""];
    ++counts.replicas;
    counts.asked += asked(replica);
    counts.dead += dead(replica);
  }
  return std::ranges::all_of(datacenters, [](const auto& entry) {
    const Counts& counts = entry.second;
    return 2 * counts.asked > counts.replicas || (counts.dead > 0 && 2 * counts.asked == counts.replicas);
  });
}

bool ClusterState::may_move(const Shard& shard, const MemberChange& change, const NodeTest& asked) const {
  const auto dead = [&](NodeId node) { return change.is_dead(node); };
  return has_all_writes(shard, asked, dead) ||
         (change.loses_data &&
          std::ranges::all_of(shard.replicas, [&](NodeId node) { return asked(node) || dead(node); }));
}

bool ClusterState::has_had_rows(NodeId node) const {
  return nodes_.contains(node) || std::ranges::any_of(shards_, [&](const auto& entry) {
           return entry.second.answers(node) || contains(entry.second.caught_up, node);
         });
}

std::set<NodeId> ClusterState::needed_to_cancel() const {
  std::set<NodeId> needed;
  for (const auto& [id, shard] : shards_)
    for (NodeId node : without(placement_(shard.scope, shard.range.to, ring_), shard.replicas)) needed.insert(node);
  return needed;
}

void ClusterState::begin_moves(uint64_t index, const std::vector<NodeId>& newcomers, GroupMap::Moves moves) {
  const Ring ring = target_ring();
  for (auto& [id, shard] : shards_) aim(shard, placement_(shard.scope, shard.range.to, ring));
  if (!change_->moves) groups_.aim(future_members(), newcomers, rules(), moves);
  pass_over_dead();
  change_->shards = moving();
  change_->began = index;
  finish_if_done();
}

/// Both halves keep the replicas, and requests that knew the whole are refused.
void ClusterState::split_at(int64_t token) {
  for (auto& [scope, ranges] : by_scope_) {
    auto it = ranges.lower_bound(token);
    if (it == ranges.end()) it = ranges.begin();
    Shard& whole = *it->second;
    if (whole.range.to == token) continue;
    Shard left = whole;
    left.id = ShardId{next_shard_++};
    left.range.to = whole.range.after = token;
    ++left.epoch.value;
    ++whole.epoch.value;
    insert_shard(std::move(left));
  }
}

/// Begins to move a shard to these replicas, or ends the move that is under way where they are the present ones.
void ClusterState::aim(Shard& shard, std::vector<NodeId> replicas) {
  if (replicas.empty()) return;
  derived_ = {};
  const bool stays = same_set(shard.replicas, replicas);
  const bool shares_change = rules().has_machines;
  // Another node has entered the change, and this move is not affected.
  if (shares_change && !stays && shard.stand_ins.empty() && same_set(shard.target, replicas)) {
    shard.target = std::move(replicas);
    return;
  }
  if (stays) {
    shard.replicas = std::move(replicas);
    if (!shard.moving()) return;
    shard.former.insert(shard.former.end(), shard.target.begin(), shard.target.end());
    shard.former = without(shard.former, shard.replicas);
    shard.target.clear();
  } else {
    if (shares_change)
      for (const NodeId node : without(shard.target, shard.replicas)) shard.former.push_back(node);
    shard.target = std::move(replicas);
    shard.former = without(shard.former, shard.target);
  }
  shard.caught_up.clear();
  // A change may take over a move to fewer replicas.
  const bool fills_all = rules().fills_replicas && !shard.stand_ins.empty();
  shard.stand_ins = fills_all ? shard.target : std::vector<NodeId>();
  shard.settling = false;
  raise_epoch(shard);
}

void ClusterState::raise_epoch(Shard& shard) const {
  if (!defects_.has(defect::keep_epoch)) ++shard.epoch.value;
}

void ClusterState::note_caught_up(ShardId id, Epoch epoch, NodeId node) {
  auto it = shards_.find(id);
  if (it == shards_.end() || !it->second.moving() || it->second.epoch != epoch) return;
  Shard& shard = it->second;
  const std::vector<NodeId> movers = shard.movers();
  if (!contains(movers, node) || contains(shard.caught_up, node)) return;
  shard.caught_up.push_back(node);
  if (shard.caught_up.size() < movers.size()) return;
  shard.caught_up.clear();
  raise_epoch(shard);
  if (shard.settling)
    switch_over(shard);
  else
    shard.settling = true;
}

void ClusterState::switch_over(Shard& shard) {
  if (derived_.moving) --*derived_.moving;
  shard.former.insert(shard.former.end(), shard.replicas.begin(), shard.replicas.end());
  shard.replicas = std::move(shard.target);
  shard.target.clear();
  shard.stand_ins.clear();
  shard.former = without(shard.former, shard.replicas);
  std::ranges::sort(shard.former);
  shard.former.erase(std::ranges::unique(shard.former).begin(), shard.former.end());
  shard.settling = false;
}

void ClusterState::finish_if_done() {
  if (!change_ || moving() > 0 || !(change_->ready || change_->cancelled)) return;
  const MemberChange change = std::move(*change_);
  change_.reset();
  groups_.resume();
  std::set<NodeId> gone = change.cancelled ? std::set<NodeId>() : change.leaves;
  for (const auto& [id, node] : change.comes)
    if (!change.joins(id)) gone.insert(id);
  for (const NodeId node : gone) {
    nodes_.erase(node);
    ring_.remove(node);
    removed_.insert(node);
  }
  for (auto& [id, shard] : shards_) std::erase_if(shard.former, [&](NodeId node) { return gone.contains(node); });
  for (const auto& [id, node] : change.comes)
    if (change.joins(id)) add_node(node);
  ++members_version_;
  if (change.moves && !change.cancelled) {
    NodeInfo node = nodes_.at(change.moves);
    node.tokens = change.tokens;
    ring_.remove(node.id);
    add_node(std::move(node));
  }
  merge_shards();
  derived_ = {};
  spread_groups();
}

/// Groups are badly spread that were placed at a lower level, or without a node that was joining.
void ClusterState::spread_groups() {
  if (!change_ && rules().spreads_groups) groups_.spread(ring_.places());
}

MemberRules ClusterState::rules() const {
  MemberRules rules = cluster_replay::rules_at(level_);
  if (defects_.has(defect::crowd_groups)) rules.spreads_groups = false;
  return rules;
}

/// Neighbours that no token of the ring keeps apart any more become one.
void ClusterState::merge_shards() {
  for (auto& [scope, ranges] : by_scope_) {
    for (auto it = ranges.begin(); it != ranges.end() && ranges.size() > 1;) {
      const auto next = std::next(it) == ranges.end() ? ranges.begin() : std::next(it);
      Shard& left = *it->second;
      Shard& right = *next->second;
      if (ring_.tokens().contains(left.range.to) || !same_set(left.replicas, right.replicas)) {
        ++it;
        continue;
      }
      right.range.after = left.range.after;
      right.epoch.value = std::max(left.epoch.value, right.epoch.value) + 1;
      for (NodeId node : without(left.former, right.former)) right.former.push_back(node);
      shards_.erase(ShardId(left.id));
      it = ranges.erase(it);
    }
  }
}

/// Those that there will be when the change is over.
GroupMap::Members ClusterState::future_members() const {
  GroupMap::Members members;
  for (const auto& [id, node] : nodes_) members[id] = node.place;
  if (!change_ || change_->cancelled) return members;
  for (const NodeId node : change_->leaves) members.erase(node);
  for (const auto& [id, node] : change_->comes)
    if (change_->joins(id)) members[id] = node.place;
  return members;
}

std::vector<ShardId> ClusterState::create_groups(const std::string& scope, uint32_t first, uint32_t count,
                                                 uint32_t copies, uint64_t index, const std::vector<NodeId>& down) {
  std::vector<GroupInfo> groups;
  std::vector<ShardId> made;
  for (uint32_t i = 0; i < count; ++i) {
    GroupInfo& group = groups.emplace_back();
    group.id = ShardId{next_shard_++};
    group.scope = scope;
    group.number = first + i;
    group.copies = copies;
    group.made = index;
    made.push_back(group.id);
  }
  GroupMap::Members members = future_members();
  // Nothing may depend on a node whose join can still fail, unless the group needs it for its number of replicas.
  if (change_ && change_->late_votes && copies <= ring_.machines()) members = ring_.places();
  groups_.create(std::move(groups), members, rules(), down);
  return made;
}

Status ClusterState::check_assignment(const std::vector<NodeId>& replicas) const {
  if (replicas.empty()) return fail(ErrorCode::invalid_argument, "the list of replicas is empty");
  std::set<NodeId> seen;
  for (const NodeId node : replicas) {
    if (!nodes_.contains(node)) return fail(ErrorCode::invalid_argument, "node {} is no member", node.value);
    if (change_ && change_->departs(node))
      return fail(ErrorCode::invalid_argument, "node {} is leaving the cluster", node.value);
    if (!seen.insert(node).second) return fail(ErrorCode::invalid_argument, "node {} is named twice", node.value);
    if (machine_has_copy(node, replicas, ring_.places(), node))
      return fail(ErrorCode::invalid_argument, "node {} shares its machine with another of the replicas", node.value);
  }
  return {};
}

Status ClusterState::check_may_reassign() const {
  if (change_ && change_->moves) return {};  // a balancing step moves no groups
  return check_no_change();
}

std::vector<ShardId> ClusterState::create_assigned_groups(const std::string& scope, uint32_t first,
                                                          const std::vector<std::vector<NodeId>>& replicas,
                                                          uint64_t index) {
  std::vector<GroupInfo> groups;
  std::vector<ShardId> made;
  for (const std::vector<NodeId>& nodes : replicas) {
    GroupInfo& group = groups.emplace_back();
    group.id = ShardId{next_shard_++};
    group.scope = scope;
    group.number = first++;
    group.copies = static_cast<uint32_t>(nodes.size());
    group.replicas = nodes;
    group.assigned = true;
    group.made = index;
    made.push_back(group.id);
  }
  groups_.create(std::move(groups), future_members(), rules());
  return made;
}

void ClusterState::reassign_group(ShardId id, std::vector<NodeId> replicas) {
  groups_.reassign(id, std::move(replicas));
}

void ClusterState::raise_group_copies(const std::set<std::string>& scopes, uint32_t copies) {
  groups_.raise_copies(scopes, copies, future_members());
}

void ClusterState::drop_groups(const std::string& scope) {
  groups_.drop(scope);
  finish_if_done();
}

void ClusterState::create_shards(const std::string& scope) {
  Ring both = target_ring();
  for (const auto& [id, node] : nodes_) both.add(id, node.place, node.tokens);
  for (const TokenRange& range : both.ranges()) add_shard(scope, range, placement_(scope, range.to, ring_));
  if (!change_) return;
  const Ring target = target_ring();
  for (auto& [id, shard] : shards_)
    if (shard.scope == scope) aim(shard, placement_(scope, shard.range.to, target));
  pass_over_dead();
}

/// Any quorum of fewer replicas may lie among those that have missed a write, so all that stay catch up.
void ClusterState::move_to_replication(Shard& shard, std::vector<NodeId> replicas,
                                       const std::vector<NodeId>& abandoned) {
  std::vector<NodeId> rest = without(shard.replicas, abandoned);
  if (!rest.empty() && rest.size() < shard.replicas.size()) {
    shard.replicas = std::move(rest);
    ++shard.epoch.value;
  }
  aim(shard, std::move(replicas));
  const bool drops_replicas = shard.moving() && !without(shard.replicas, shard.target).empty();
  if (drops_replicas) shard.stand_ins = shard.target;
}

void ClusterState::replace_shards(const std::string& scope, const std::vector<NodeId>& abandoned) {
  for (auto& [id, shard] : shards_) {
    if (shard.scope != scope) continue;
    std::vector<NodeId> replicas = placement_(scope, shard.range.to, ring_);
    if (rules().fills_replicas && !replicas.empty() && !shard.replicas.empty()) {
      move_to_replication(shard, std::move(replicas), abandoned);
      continue;
    }
    if (shard.moving()) aim(shard, shard.replicas);
    if (replicas == shard.replicas) continue;
    shard.replicas = std::move(replicas);
    shard.former = without(shard.former, shard.replicas);
    ++shard.epoch.value;
  }
  derived_ = {};
}

}  // namespace asterism
