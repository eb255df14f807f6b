#include "engine/cluster/voters.h"

#include <algorithm>
#include <set>

#include "engine/cluster/spread.h"
#include "engine/raft/host.h"

namespace asterism {

namespace {

std::vector<NodeId> choose_voters(const std::vector<NodeId>& candidates, size_t count, const NodePlaces& places,
                                  const NodeRank& rank) {
  std::vector<NodeId> voters;
  while (voters.size() < count) {
    const NodeId next = least_crowded(candidates, voters, places, rank);
    if (!next) break;  // every machine has a voter
    voters.push_back(next);
  }
  return voters;
}

bool outlives_any_datacenter(const std::vector<NodeId>& voters, const NodePlaces& places) {
  const auto lost_with = [&](NodeId node) { return crowding(node, voters, places).in_datacenter + 1; };
  return std::ranges::all_of(voters, [&](NodeId node) { return 2 * lost_with(node) < voters.size(); });
}

/// The members that would be the best voters if they had the log.
std::vector<NodeId> future_voters(const raft::Configuration& now, const ClusterState& cluster,
                                  const VoterFacts& facts) {
  std::vector<NodeId> able;
  for (const auto& [id, node] : cluster.nodes())
    if (now.is_voter(id) || facts.is_up(id)) able.push_back(id);
  const auto rank = [&](NodeId node) { return now.is_voter(node) ? 0 : now.contains(node) ? 1 : 2; };
  return choose_voters(able, count_voters(cluster), cluster.ring().places(), rank);
}

}  // namespace

size_t count_voters(const ClusterState& cluster) {
  const NodePlaces& places = cluster.ring().places();
  std::vector<NodeId> members;
  for (const auto& [id, place] : places) members.push_back(id);
  const std::vector<NodeId> most = choose_voters(members, max_voters, places, [](NodeId) { return 0; });
  for (std::vector<NodeId> voters = most; !voters.empty(); voters.pop_back())
    if (outlives_any_datacenter(voters, places)) return voters.size();
  return most.size();
}

std::vector<NodeId> wanted_voters(const raft::Configuration& now, const ClusterState& cluster,
                                  const std::function<bool(NodeId)>& caught_up) {
  std::vector<NodeId> able;
  for (const auto& [id, node] : cluster.nodes())
    if (now.is_voter(id) || (now.contains(id) && caught_up(id))) able.push_back(id);
  const auto rank = [&](NodeId node) { return !now.is_voter(node) ? 2 : !caught_up(node) ? 1 : 0; };
  std::vector<NodeId> voters = choose_voters(able, count_voters(cluster), cluster.ring().places(), rank);
  std::ranges::sort(voters);
  return voters;
}

std::optional<raft::ConfigurationTarget> next_configuration(const raft::Configuration& now, const ClusterState& cluster,
                                                            const VoterFacts& facts) {
  if (now.joint() || cluster.nodes().empty()) return std::nullopt;
  const std::vector<NodeId> wanted = wanted_voters(now, cluster, facts.caught_up);
  // The new voters could not commit their own configuration.
  const bool lack_majority = 2 * static_cast<size_t>(std::ranges::count_if(wanted, facts.caught_up)) <= wanted.size();
  std::set<NodeId> voters(wanted.begin(), wanted.end()), learners;
  for (NodeId node : now.members()) {
    if (cluster.node(node) == nullptr && facts.may_go(node)) continue;
    const bool keeps_vote = now.is_voter(node) && (lack_majority || !cluster.nodes().contains(node));
    if (keeps_vote) voters.insert(node);
    if (!cluster.is_large()) learners.insert(node);
  }
  if (cluster.is_large())
    for (const NodeId node : future_voters(now, cluster, facts)) learners.insert(node);
  else
    for (const NodeInfo* node : cluster.nodes_and_joiners()) learners.insert(node->id);
  std::erase_if(learners, [&](NodeId node) { return voters.contains(node); });
  raft::ConfigurationTarget target;
  target.voters.assign(voters.begin(), voters.end());
  target.learners.assign(learners.begin(), learners.end());
  target.priorities = now.priorities;
  if (voters.empty() || (target.voters == now.voters && target.learners == now.learners)) return std::nullopt;
  return target;
}

}  // namespace asterism
