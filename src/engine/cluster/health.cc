#include "engine/cluster/health.h"

#include "engine/cluster/group_repair.h"
#include "engine/cluster/node_sets.h"
#include "engine/cluster/voters.h"
#include "engine/raft/host.h"

namespace asterism {

/// Whether it is a further node of a machine whose first node is up.
static bool is_down_alone(const Member& member, NodeId node) {
  const NodeInfo* known = member.cluster.node(node);
  return known != nullptr && known->place.machine && member.liveness.up(known->place.machine);
}

ScopeName Health::name_of(const std::string& scope) const {
  const auto found = names_.find(scope);
  return found != names_.end() ? found->second : ScopeName{"cluster", scope};
}

std::vector<NodeId> Health::down(std::vector<NodeId> nodes) const {
  std::erase_if(nodes, [&](NodeId node) { return member_.liveness.up(node); });
  return nodes;
}

bool Health::has_majority(const std::vector<NodeId>& nodes) const {
  return nodes.empty() || 2 * down(nodes).size() < nodes.size();
}

std::string Health::are_down(const std::set<NodeId>& nodes) const {
  std::vector<std::string> names;
  for (NodeId node : nodes) {
    std::string name = is_down_alone(member_, node) ? cluster_.name_of(node) : cluster_.machine_name(node);
    if (std::ranges::count(names, name) == 0) names.push_back(std::move(name));
  }
  return fmt::format("{} {} down", fmt::join(names, ", "), names.size() == 1 ? "is" : "are");
}

std::string Health::list(const std::set<std::string>& scopes) const {
  constexpr size_t listed_max = 10;
  std::vector<std::string> names;
  for (const std::string& scope : scopes) names.push_back(name_of(scope).name);
  std::ranges::sort(names);
  if (names.size() <= listed_max) return fmt::to_string(fmt::join(names, ", "));
  return fmt::format("{} and {} more", fmt::join(std::span(names).first(listed_max), ", "), names.size() - listed_max);
}

bool Health::metadata_has_majority() const {
  return has_majority(member_.host.raft(metadata_shard).configuration().voters);
}

std::vector<Problem> Health::lost_majorities() const {
  struct Affected {
    std::set<std::string> scopes;
    std::set<NodeId> nodes;
  };
  std::map<std::string, Affected> services;
  const auto look_at = [&](const std::string& scope, const std::vector<NodeId>& replicas) {
    if (has_majority(replicas)) return;
    Affected& affected = services[name_of(scope).service];
    affected.scopes.insert(scope);
    for (NodeId node : down(replicas)) affected.nodes.insert(node);
  };
  look_at("the metadata", member_.host.raft(metadata_shard).configuration().voters);
  for (const auto& [id, shard] : cluster_.shards()) {
    look_at(shard.scope, shard.replicas);
    // Writes need these too. During a change, change_waits_for() names them.
    if (!cluster_.change()) look_at(shard.scope, shard.target);
  }
  for (const auto& [id, group] : cluster_.groups().all()) look_at(group.scope, group.replicas);
  std::vector<Problem> problems;
  for (const auto& [service, affected] : services)
    problems.push_back(
        {service, fmt::format("no majority for {}: {}", list(affected.scopes), are_down(affected.nodes))});
  return problems;
}

bool Health::voters_are_complete() const {
  const raft::Raft& log = member_.host.raft(metadata_shard);
  const raft::Configuration& now = log.configuration();
  if (now.joint() || log.configuration_index() > log.commit_index()) return false;
  return now.voters.size() == count_voters(cluster_) &&
         now.voters == wanted_voters(now, cluster_, [&](NodeId node) { return member_.liveness.up(node); });
}

std::string Health::way_out(const MemberChange& change, const std::set<NodeId>& needed) const {
  for (NodeId node : needed) {
    if (change.is_dead(node)) continue;
    if (is_down_alone(member_, node))
      return fmt::format("Let the other machines reach {}, or restart {}",
                         cluster_.node(node)->rpc_address().to_string(), cluster_.machine_name(node));
    // The others may be too few for the replicas.
    const auto is_machine = [](const auto& entry) { return !entry.second.place.machine; };
    const bool adds_cores_only = !change.comes.empty() && std::ranges::none_of(change.comes, is_machine);
    const char* action = adds_cores_only || (change.replaces() && !change.comes.contains(node)) ? "replace" : "remove";
    return fmt::format("Start {0}; if it is gone for good, run asterism node {1} {0}", cluster_.machine_name(node),
                       action);
  }
  return "If it stays so, asterism status names what is lost";
}

Problem Health::describe(const StuckGroup& stuck) const {
  const GroupInfo* group = cluster_.groups().find(stuck.group);
  const ScopeName scope = name_of(group != nullptr ? group->scope : "the metadata");
  const std::string subject = group != nullptr ? fmt::format("part {} of {}", group->number, scope.name) : scope.name;
  std::vector<std::string> names;
  for (NodeId node : stuck.lost) names.push_back(cluster_.name_of(node));
  const auto is_lost = [&](NodeId node) { return contains(stuck.lost, node); };
  const char* words =
      "{} has no leader: its replicas on {} are lost, and the others may lack what was acknowledged "
      "last{}. To go on from the best one, run {}";
  if (stuck.reason == StuckGroup::Reason::too_few_intact && std::ranges::all_of(stuck.survivors, is_lost))
    words =
        "{} has no leader: all its replicas, on {}, are lost{}. To go on with what is left, perhaps nothing, run {}";
  if (stuck.reason == StuckGroup::Reason::all_damaged && group != nullptr && group->replicas.size() == 1)
    words =
        "{} is damaged on {}, its only replica{}. To set its files aside up to the last damaged one and go on with "
        "the rest, run {}";
  else if (stuck.reason == StuckGroup::Reason::all_damaged)
    words =
        "{} is damaged on {}, and no whole replica is left{}. To set its files aside and go on without their "
        "records, run {}";
  const char* more = group != nullptr ? "" : "; the same may hold for all data with replicas there";
  return {scope.service, fmt::format(fmt::runtime(words), subject, fmt::join(names, ", "), more, recover_command),
          true};
}

/// The nodes that are down, and without which the shard's move cannot end.
std::vector<NodeId> Health::missed_by(const Shard& shard, const MemberChange& change) const {
  if (!shard.moving()) return {};
  const bool enough = cluster_.may_move(shard, change, [&](NodeId node) { return member_.liveness.up(node); });
  std::vector<NodeId> missed = down(shard.movers());
  for (NodeId node : down(shard.replicas))
    if (!enough || (!contains(shard.target, node) && !change.is_dead(node))) missed.push_back(node);
  return missed;
}

std::string Health::moves_wait_for() const {
  std::set<NodeId> nodes;
  std::set<std::string> scopes;
  for (const auto& [id, shard] : cluster_.shards()) {
    const std::vector<NodeId> missed = missed_by(shard, MemberChange());
    nodes.insert(missed.begin(), missed.end());
    if (!missed.empty()) scopes.insert(shard.scope);
  }
  return nodes.empty() ? "" : fmt::format("{}, needed for {}", are_down(nodes), list(scopes));
}

std::string Health::change_waits_for() const {
  if (!cluster_.change()) return {};
  if (!metadata_has_majority()) return "the metadata has no majority";
  const MemberChange& change = *cluster_.change();
  std::set<NodeId> nodes;
  std::set<std::string> scopes;
  const auto needs = [&](const std::string& scope, NodeId node) {
    scopes.insert(scope);
    nodes.insert(node);
  };
  for (const auto& [id, shard] : cluster_.shards())
    for (NodeId node : missed_by(shard, change)) needs(shard.scope, node);
  for (const auto& [id, group] : cluster_.groups().all()) {
    if (!group.moving() || group.copied) continue;
    for (NodeId node : down(group.target))
      if (!has_majority(group.target) || (!group.has_replica(node) && !change.cancelled)) needs(group.scope, node);
    if (!has_majority(group.replicas))
      for (NodeId node : down(group.replicas)) needs(group.scope, node);
  }
  if (!nodes.empty())
    return fmt::format("{}, needed for {}. {}", are_down(nodes), list(scopes), way_out(change, nodes));
  const auto is_full = [&](NodeId node) {
    return change.asks(node) && member_.liveness.verdict_of(node).ailment == Ailment::full_disk &&
           member_.liveness.groups_of(node) == Liveness::Groups::stopped;
  };
  if (const auto full = std::ranges::find_if(change.leaves, is_full); full != change.leaves.end() && !change.cancelled)
    return fmt::format("the disk of {0} is full. Make room, or stop it and run asterism node remove {0}",
                       cluster_.machine_name(*full));
  if (cluster_.moving() > 0 || change.ready || change.cancelled) return {};
  for (const NodeInfo* node : cluster_.nodes_and_joiners())
    if (change.asks(node->id) && !member_.liveness.up(node->id)) nodes.insert(node->id);
  if (!nodes.empty()) return fmt::format("{}. {}", are_down(nodes), way_out(change, nodes));
  if (!change.comes.empty()) return {};
  for (const auto& [id, node] : cluster_.nodes())
    if (!member_.liveness.up(id)) nodes.insert(id);
  const std::string words = cluster_.machine_name(change.subject()) + " hands over its hints and files";
  return nodes.empty() ? words : fmt::format("{}; {}", words, are_down(nodes));
}

std::string Health::lost_without(const std::set<NodeId>& nodes) const {
  const auto dead = [&](NodeId each) {
    return nodes.contains(each) || (cluster_.change() && cluster_.change()->is_dead(each));
  };
  // A cancelled join cannot go forward again.
  const bool goes_back = cluster_.change() && cluster_.change()->cancelled && !cluster_.change()->comes.empty();
  std::set<std::string> scopes;
  for (const auto& [id, shard] : cluster_.shards()) {
    const bool has_no_target = goes_back && shard.moving() && std::ranges::all_of(shard.target, dead);
    if (has_no_target || !cluster_.has_all_writes(shard, std::not_fn(dead), dead)) scopes.insert(shard.scope);
  }
  for (const auto& [id, group] : cluster_.groups().all())
    if (2 * static_cast<size_t>(std::ranges::count_if(group.replicas, dead)) > group.replicas.size())
      scopes.insert(group.scope);
  return list(scopes);
}

}  // namespace asterism
