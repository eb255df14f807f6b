// Where groups lie in a stretched cluster, and where they are at home. Part of GroupMap.
#include "engine/cluster/group_placers.h"

namespace asterism {

/// While a side is out. Two replicas would stop with either of their machines.
constexpr size_t lone_side_copies = 3;

std::string GroupMap::home_key(const std::string& scope, std::optional<uint32_t> number) {
  return number ? fmt::format("{}#{}", scope, *number) : scope;
}

void GroupMap::set_home(const std::string& key, Home home) {
  if (home.datacenter.empty())
    homes_.erase(key);
  else
    homes_[key] = std::move(home);
}

Home GroupMap::home_of(const GroupInfo& group) const {
  if (homes_.empty()) return {};
  for (const std::string& key : {home_key(group.scope, group.number), home_key(group.scope), home_key("")})
    if (const auto found = homes_.find(key); found != homes_.end()) return found->second;
  return {};
}

bool GroupMap::is_stretched(const GroupInfo& group) const {
  return stretch_.is_on() && !group.assigned && !group.reassigning && !home_of(group).keeps_all;
}

GroupMap::Quota GroupMap::quota_of(const GroupInfo& group) const {
  if (group.assigned || group.reassigning) return {};
  if (const Home home = home_of(group); home.keeps_all) return {{home.datacenter, group.copies}};
  if (!stretch_.is_on()) return {};
  if (stretch_.phase == Stretch::Phase::out) return {{stretch_.other_side(stretch_.behind), lone_side_copies}};
  // Every side has machines for so many. One with more than half of the voters would commit alone.
  return {{stretch_.sides.at(0), Stretch::side_machines_min}, {stretch_.sides.at(1), Stretch::side_machines_min}};
}

bool GroupMap::has_its_quota(const GroupInfo& group, const Members& members) const {
  const Quota quota = quota_of(group);
  const auto any = [](NodeId) { return 0; };
  return quota.empty() || same_set(fit_quota(group.replicas, {}, quota, members, {}, any), group.replicas);
}

static void aim_at(GroupInfo& group, std::vector<NodeId> nodes) {
  if (nodes.empty() || nodes == group.wanted()) return;
  const bool only_order_differs = same_set(nodes, group.wanted());
  (only_order_differs && !group.moving() ? group.replicas : group.target) = std::move(nodes);
  group.copied &= only_order_differs;
  ++group.epoch.value;
}

void GroupMap::replan(const Members& members, const std::vector<NodeId>& down) {
  ReplicaPlacer placer(members, load(members));
  LeaderPlacer leaders(*this, members);
  for (const auto& [id, group] : groups_)
    if (!group.wanted().empty()) leaders.add(group.scope, group.wanted().front());
  for (auto& [id, group] : groups_) {
    if (group.assigned || group.reassigning || group.wanted().empty()) continue;
    std::vector<NodeId> nodes = group.wanted();
    leaders.remove(group.scope, nodes.front());
    // A new replica that is down would hold the move up.
    std::erase_if(nodes, [&](NodeId node) {
      return !members.contains(node) || (contains(down, node) && !group.has_replica(node));
    });
    if (const Quota quota = quota_of(group); !quota.empty()) {
      placer.fit(nodes, group, quota, down);
    } else {
      placer.trim(nodes, group.copies);
      placer.fill(nodes, group.copies);
      placer.spread(nodes);
    }
    if (stretch_.phase != Stretch::Phase::out) group.away.clear();
    if (nodes.empty()) continue;  // its home has no machine
    leaders.add(group.scope, nodes.front());
    leaders.choose_anew(group, nodes);
    aim_at(group, std::move(nodes));
  }
}

void GroupMap::take_side_out(const Members& members, const std::vector<NodeId>& dropped) {
  const std::string& side = stretch_.other_side(stretch_.behind);
  for (auto& [id, group] : groups_) {
    std::vector<NodeId> stay = nodes_in(side, group.replicas, members);
    if (!is_stretched(group) || stay.empty()) continue;
    if (std::vector<NodeId> living = without(stay, dropped); !living.empty()) stay = std::move(living);
    for (const auto* nodes : {&group.replicas, &group.target})
      for (const NodeId node : without(nodes_in(stretch_.behind, *nodes, members), group.away))
        group.away.push_back(node);
    group.target = without(nodes_in(side, group.target, members), dropped);
    if (group.target.empty()) group.target = stay;
    group.replicas = std::move(stay);
    group.copied = false;
    ++group.epoch.value;
  }
}

void GroupMap::give_stretch_up() {
  for (auto& [id, group] : groups_) {
    if (stretch_.behind.empty() || !is_stretched(group)) continue;
    for (const auto* nodes : {&group.away, &group.target})
      for (const NodeId node : without(*nodes, group.replicas)) group.replicas.push_back(node);
    group.away.clear();
  }
  stretch_ = {};
}

}  // namespace asterism
