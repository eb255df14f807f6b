#include "simulator/liveness_check.h"

#include "engine/cluster/node_sets.h"

namespace asterism::simulation {

static std::string find_unsettled_group(SimulatedCluster& cluster, ShardId id, const std::vector<NodeId>& replicas) {
  const raft::Raft* leading = nullptr;
  for (NodeId node : replicas) {
    const raft::Host& host = cluster.serving(node.value - 1)->raft_host();
    if (!host.has_group(id)) return fmt::format("group {} does not run on n{}", id, node);
    const bool only_follows = id == metadata_shard && host.raft(id).is_outsider();
    if (host.raft(id).recovering() && !only_follows) return fmt::format("group {} recovers on n{}", id, node);
    if (host.is_damaged(id)) return fmt::format("group {} is damaged on n{}", id, node);
    if (host.is_leader(id)) leading = &host.raft(id);
  }
  if (leading == nullptr) return fmt::format("group {} has no leader", id);
  const raft::Configuration& now = leading->configuration();
  const bool is_relayed = id == metadata_shard && cluster.freshest()->cluster().is_large();
  const bool has_replicas = is_relayed ? now.learners.empty() && without(now.voters, replicas).empty()
                                       : same_set(id == metadata_shard ? now.members() : now.voters, replicas);
  if (now.joint() || !has_replicas) return fmt::format("the voters of group {} are not its replicas", id);
  return {};
}

std::string find_unsettled(SimulatedCluster& cluster, uint64_t entry_bytes_most) {
  if (!cluster.all_serving()) return "not every node serves";
  const ClusterState& state = cluster.freshest()->cluster();
  if (state.change()) return fmt::format("the change of n{} has not ended", state.change()->subject());
  if (state.moving() > 0) return "groups still move";
  std::vector<NodeId> members;
  for (const auto& [id, node] : state.nodes()) {
    if (!cluster.present(id.value - 1)) return node.name + " is dead and still a member";
    members.push_back(id);
    if (const uint64_t bytes = cluster.serving(id.value - 1)->raft_host().kept_entry_bytes(); bytes > entry_bytes_most)
      return fmt::format("{} holds {} bytes of entries in memory", node.name, bytes);
  }
  const auto share_a_machine = [&](const std::vector<NodeId>& copies) {
    return std::ranges::any_of(
        copies, [&](NodeId copy) { return machine_has_copy(copy, copies, state.ring().places(), copy); });
  };
  const auto has_two_on_a_machine = [&](const auto& entry) { return share_a_machine(entry.second.replicas); };
  if (std::ranges::any_of(state.shards(), has_two_on_a_machine) ||
      std::ranges::any_of(state.groups().all(), has_two_on_a_machine) ||
      share_a_machine(cluster.freshest()->raft_host().raft(metadata_shard).configuration().voters))
    return "two replicas or voters share a machine";
  std::string found = find_unsettled_group(cluster, metadata_shard, members);
  for (const auto& [id, group] : state.groups().all())
    if (found.empty()) found = find_unsettled_group(cluster, id, group.replicas);
  return found;
}

static std::string describe_replica(const raft::Raft& group) {
  const raft::Configuration& now = group.configuration();
  std::string peers;
  for (const raft::Raft::PeerStatus& peer : group.progress())
    peers +=
        fmt::format(", n{} has {} ({}{})", peer.node, peer.match, peer.state, peer.recovering ? ", recovering" : "");
  return fmt::format("led by {} in term {}, log to {}, committed {}{}, voters [{}] outgoing [{}] learners [{}]{}",
                     group.leader(), group.term(), group.last_index(), group.commit_index(),
                     group.recovering() ? ", recovering" : "", fmt::join(now.voters, " "),
                     fmt::join(now.voters_outgoing, " "), fmt::join(now.learners, " "), peers);
}

void tell_of_nodes(SimulatedCluster& cluster) {
  for (uint32_t i = 0; i < cluster.nodes(); ++i) {
    Node* node = cluster.serving(i);
    if (node == nullptr) continue;
    const raft::Host& host = node->raft_host();
    const ClusterState& state = node->cluster();
    std::string change = "no change";
    if (const auto& under_way = state.change())
      change = fmt::format("the change of n{}{}{}, {} shards to move: {}", under_way->subject(),
                           under_way->ready ? ", ready" : "", under_way->cancelled ? ", cancelled" : "", state.moving(),
                           node->health().change_waits_for());
    cluster.simulation().tell(i, fmt::format("{}: metadata {}; {}", to_string(node->state()),
                                             describe_replica(host.raft(metadata_shard)), change));
    for (const auto& [id, info] : state.groups().all()) {
      if (!host.has_group(id) || (!info.moving() && host.leader(id) && !host.raft(id).recovering())) continue;
      cluster.simulation().tell(
          i, fmt::format("group {} of {} on [{}] to [{}]: {}", id, info.scope, fmt::join(info.replicas, " "),
                         fmt::join(info.target, " "), describe_replica(host.raft(id))));
    }
  }
}

}  // namespace asterism::simulation
