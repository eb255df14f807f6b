#include "engine/cluster/group_map.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "engine/cluster/group_placers.h"
#include "engine/cluster/heavy_groups.h"
#include "engine/cluster/metadata.pb.h"
#include "engine/cluster/node_sets.h"

namespace asterism {

namespace {

/// Groups that keep their replicas keep their leaders too.
void even_out_leaders(const GroupMap& map, const GroupMap::Members& members,
                      std::map<ShardId, std::vector<NodeId>>& wanted) {
  const std::map<ShardId, GroupInfo>& groups = map.all();
  LeaderPlacer placer(map, members);
  for (const auto& [id, nodes] : wanted)
    if (!nodes.empty()) placer.add(groups.at(id).scope, nodes.front());
  for (auto& [id, nodes] : wanted) {
    const GroupInfo& group = groups.at(id);
    if (nodes.empty() || group.assigned || same_set(nodes, group.replicas)) continue;
    placer.choose_anew(group, nodes);
  }
}

/// The replicas of a heavy group whose move to the newcomer would even out the heavy groups.
std::vector<NodeId> crowded_replicas(NodeId newcomer, std::vector<NodeId> replicas,
                                     const std::map<ShardId, GroupInfo>& groups,
                                     const std::map<ShardId, std::vector<NodeId>>& wanted) {
  std::map<NodeId, size_t> held;
  for (const auto& [id, nodes] : wanted)
    if (is_heavy(groups.at(id)))
      for (const NodeId node : nodes) ++held[node];
  std::erase_if(replicas, [&](NodeId node) { return held[node] <= held[newcomer] + 1; });
  return replicas;
}

/// From the member that holds most, as long as the newcomer holds less than its share.
void give_share(NodeId newcomer, const GroupMap::Members& places, const GroupMap& map, MemberRules rules,
                ReplicaPlacer& placer, std::map<ShardId, std::vector<NodeId>>& wanted) {
  const std::map<ShardId, GroupInfo>& groups = map.all();
  const size_t members = places.size();
  struct Share {
    size_t replicas = 0, newcomers = 0;
  };
  std::map<std::string_view, Share> scopes;
  size_t total = 0;
  for (const auto& [id, nodes] : wanted) {
    Share& scope = scopes[groups.at(id).scope];
    total += nodes.size();
    scope.replicas += nodes.size();
    scope.newcomers += contains(nodes, newcomer);
  }
  for (auto& [id, nodes] : wanted) {
    if (placer.held(newcomer) >= total / members) break;
    if (contains(nodes, newcomer) || nodes.empty() || groups.at(id).assigned) continue;
    Share& scope = scopes[groups.at(id).scope];
    if (rules.has_late_votes && scope.newcomers * members >= scope.replicas) continue;
    const bool needs_reason = rules.spares_heavy_groups && is_heavy(groups.at(id));
    std::vector<NodeId> givers = needs_reason ? crowded_replicas(newcomer, nodes, groups, wanted) : nodes;
    if (!map.quota_of(groups.at(id)).empty()) givers = nodes_in(places.at(newcomer).datacenter, givers, places);
    const NodeId busiest = placer.busiest_for(newcomer, nodes, givers);
    if (!busiest || placer.held(busiest) <= placer.held(newcomer) + 1) continue;
    placer.move(nodes, {.from = busiest, .to = newcomer});
    ++scope.newcomers;
  }
}

}  // namespace

bool GroupInfo::has_replica(NodeId node) const { return contains(replicas, node); }
bool GroupInfo::holds(NodeId node) const { return has_replica(node) || contains(target, node) || contains(away, node); }

const GroupInfo* GroupMap::find(ShardId id) const {
  auto it = groups_.find(id);
  return it == groups_.end() ? nullptr : &it->second;
}

size_t GroupMap::moving() const {
  const auto moves = [](const auto& entry) { return entry.second.moving() && !entry.second.copied; };
  return static_cast<size_t>(std::ranges::count_if(groups_, moves));
}

std::map<NodeId, size_t> GroupMap::load(const Members& members) const {
  std::map<NodeId, size_t> load;
  for (const auto& [node, place] : members) load[node] = 0;
  for (const auto& [id, group] : groups_)
    for (NodeId node : group.wanted())
      if (auto it = load.find(node); it != load.end()) ++it->second;
  return load;
}

void GroupMap::create(std::vector<GroupInfo> groups, const Members& members, MemberRules rules,
                      const std::vector<NodeId>& down) {
  ReplicaPlacer placer(members, load(members), rules);
  std::map<NodeId, size_t> led;
  for (const auto& [id, other] : groups_)
    if (!other.wanted().empty()) ++led[other.wanted().front()];
  for (GroupInfo& group : groups) {
    std::vector<NodeId>& replicas = group.replicas;
    if (const Quota quota = quota_of(group); !quota.empty()) placer.fit(replicas, group, quota, down);
    if (!group.assigned && replicas.empty()) {
      placer.fill(replicas, group.copies);
      placer.keep_majority_up(replicas, down);
    }
    if (!group.assigned && !replicas.empty()) {
      const std::vector<NodeId> at_home = nodes_in(home_of(group).datacenter, replicas, members);
      const auto rank = [&](NodeId node) { return std::pair(!contains(at_home, node), led[node]); };
      std::iter_swap(replicas.begin(), std::ranges::min_element(replicas, {}, rank));
      ++led[replicas.front()];
    }
    groups_[group.id] = std::move(group);
  }
}

void GroupMap::drop(const std::string& scope) {
  std::erase_if(groups_, [&](const auto& entry) { return entry.second.scope == scope; });
  std::erase_if(homes_,
                [&](const auto& entry) { return entry.first == scope || entry.first.starts_with(scope + "#"); });
}

void GroupMap::aim(const Members& members, const std::vector<NodeId>& newcomers, MemberRules rules, Moves moves) {
  if (groups_.empty()) return;
  ReplicaPlacer placer(members, load(members), rules);
  std::map<ShardId, std::vector<NodeId>> wanted;
  for (auto& [id, group] : groups_) {
    const bool was_reassigning = std::exchange(group.reassigning, false);
    const Quota quota = quota_of(group);
    const bool goes_on = moves == Moves::kept || (!quota.empty() && !was_reassigning);
    std::vector<NodeId>& nodes = wanted[id] = goes_on ? group.wanted() : group.replicas;
    std::erase_if(nodes, [&](NodeId node) { return !members.contains(node); });
    if (!quota.empty()) placer.fit(nodes, group, quota);
    // A home may have lost its last machine.
    if (!quota.empty() && !nodes.empty()) continue;
    placer.fill(nodes, group.copies);
    if (!group.assigned) placer.spread(nodes);
  }
  for (const NodeId newcomer : newcomers)
    if (members.contains(newcomer)) give_share(newcomer, members, *this, rules, placer, wanted);
  if (rules.evens_out_leaders) even_out_leaders(*this, members, wanted);
  for (auto& [id, group] : groups_) {
    const bool stays = same_set(wanted[id], group.replicas);
    const std::vector<NodeId> target = stays ? std::vector<NodeId>() : std::move(wanted[id]);
    if (target == group.target) continue;
    // A move that is given up may have begun: its leader makes the replicas the voters again.
    group.target = stays ? group.replicas : target;
    group.copied = false;
    ++group.epoch.value;
  }
}

void GroupMap::spread(const Members& members) {
  ReplicaPlacer placer(members, load(members));
  for (auto& [id, group] : groups_) {
    if (group.moving() || group.assigned || !quota_of(group).empty()) continue;
    std::vector<NodeId> wanted = group.replicas;
    placer.spread(wanted);
    if (wanted == group.replicas) continue;
    group.target = std::move(wanted);
    ++group.epoch.value;
  }
}

void GroupMap::reassign(ShardId id, std::vector<NodeId> replicas) {
  const auto it = groups_.find(id);
  if (it == groups_.end()) return;
  GroupInfo& group = it->second;
  const bool cancels = replicas.empty();
  if (cancels && !group.reassigning) return;
  if (!group.moving() && replicas == group.replicas) {
    group.assigned = true;
    group.copies = static_cast<uint32_t>(replicas.size());
    return;
  }
  // A cancelled move may have changed the voters already, so the group moves back.
  group.target = cancels ? group.replicas : std::move(replicas);
  group.reassigning = !cancels;
  ++group.epoch.value;
}

void GroupMap::raise_copies(const std::set<std::string>& scopes, uint32_t copies, const Members& members) {
  ReplicaPlacer placer(members, load(members));
  for (auto& [id, group] : groups_) {
    if (!scopes.contains(group.scope) || group.copies >= copies) continue;
    group.copies = copies;
    std::vector<NodeId> wanted = group.wanted();
    if (const Quota quota = quota_of(group); !quota.empty())
      placer.fit(wanted, group, quota);
    else
      placer.fill(wanted, copies);
    if (wanted == group.wanted()) continue;  // there is no further machine yet
    group.target = std::move(wanted);
    ++group.epoch.value;
  }
}

void GroupMap::keep_copies(const std::set<std::string>& scopes) {
  for (auto& [id, group] : groups_)
    if (scopes.contains(group.scope))
      group.copies = std::min(group.copies, static_cast<uint32_t>(group.wanted().size()));
}

void GroupMap::place(const GroupPlacement& placement) {
  const auto it = groups_.find(placement.id);
  if (it == groups_.end()) return;
  GroupInfo& group = it->second;
  if (group.epoch != placement.epoch || group.assigned || group.moving()) return;
  (std::ranges::is_permutation(placement.replicas, group.replicas) ? group.replicas : group.target) =
      placement.replicas;
  ++group.epoch.value;
}

void GroupMap::moved(ShardId id, Epoch epoch) {
  auto it = groups_.find(id);
  if (it == groups_.end() || !it->second.moving() || it->second.epoch != epoch) return;
  it->second.replicas = std::move(it->second.target);
  it->second.target.clear();
  if (std::exchange(it->second.reassigning, false)) {
    it->second.assigned = true;
    it->second.copies = static_cast<uint32_t>(it->second.replicas.size());
  }
  it->second.copied = false;
  ++it->second.epoch.value;
}

void GroupMap::copied(ShardId id, Epoch epoch) {
  auto it = groups_.find(id);
  if (it != groups_.end() && it->second.moving() && it->second.epoch == epoch) it->second.copied = true;
}

void GroupMap::resume() {
  for (auto& [id, group] : groups_) group.copied = false;
}

void GroupMap::led(ShardId id, uint64_t term, NodeId leader) {
  auto it = groups_.find(id);
  if (it == groups_.end() || it->second.term >= term) return;
  it->second.term = term;
  it->second.leader = leader;
}

void GroupMap::to_proto(const GroupInfo& group, meta::Group& out) {
  out.set_id(group.id.value);
  out.set_scope(group.scope);
  out.set_number(group.number);
  out.set_copies(group.copies);
  for (NodeId node : group.replicas) out.add_replicas(node.value);
  for (NodeId node : group.target) out.add_target(node.value);
  out.set_epoch(group.epoch.value);
  out.set_made(group.made);
  out.set_leader(group.leader.value);
  out.set_term(group.term);
  out.set_copied(group.copied);
  out.set_assigned(group.assigned);
  out.set_reassigning(group.reassigning);
  for (NodeId node : group.away) out.add_away(node.value);
}

void GroupMap::add_from_proto(const meta::Group& in) {
  GroupInfo& group = groups_[ShardId{in.id()}];
  group.id = ShardId{in.id()};
  group.scope = in.scope();
  group.number = in.number();
  group.copies = in.copies();
  for (uint32_t node : in.replicas()) group.replicas.push_back(NodeId{node});
  for (uint32_t node : in.target()) group.target.push_back(NodeId{node});
  group.epoch = Epoch{in.epoch()};
  group.made = in.made();
  group.leader = NodeId{in.leader()};
  group.term = in.term();
  group.copied = in.copied();
  group.assigned = in.assigned();
  group.reassigning = in.reassigning();
  for (uint32_t node : in.away()) group.away.push_back(NodeId{node});
}

}  // namespace asterism
