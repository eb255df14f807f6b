#include "services/tables/replica/routing.h"

#include "engine/base/contains.h"

#include <algorithm>
#include <map>

namespace asterism::tables {

static uint32_t majority(size_t replicas) { return static_cast<uint32_t>(replicas / 2 + 1); }

Result<Requirement> require(Consistency consistency, const std::vector<NodeId>& replicas, const ClusterState& cluster,
                            const std::string& local_datacenter) {
  Requirement result;
  result.present = 1;
  Quorum& counted = result.quorums.emplace_back();
  const bool local = consistency == Consistency::local_one || consistency == Consistency::local_quorum;
  std::map<std::string_view, std::vector<NodeId>> by_datacenter;  // EACH_QUORUM
  for (NodeId replica : replicas) {
    const NodeInfo* node = cluster.node(replica);
    const std::string_view datacenter = node != nullptr ? std::string_view(node->place.datacenter) : "";
    (local && datacenter != local_datacenter ? result.others : counted.nodes).push_back(replica);
    if (consistency == Consistency::each_quorum) by_datacenter[datacenter].push_back(replica);
  }
  switch (consistency) {
    case Consistency::any:
      counted.required = 0;
      break;
    case Consistency::one:
    case Consistency::local_one:
      counted.required = 1;
      break;
    case Consistency::two:
      counted.required = 2;
      break;
    case Consistency::three:
      counted.required = 3;
      break;
    case Consistency::quorum:
    case Consistency::local_quorum:
      counted.required = majority(counted.nodes.size());
      break;
    case Consistency::each_quorum:
      counted.required = majority(counted.nodes.size());
      if (by_datacenter.size() < 2) break;
      result.quorums.clear();
      for (auto& [datacenter, nodes] : by_datacenter) {
        const uint32_t required = majority(nodes.size());
        result.quorums.push_back({std::move(nodes), required});
      }
      result.present = result.quorums.size();
      break;
    case Consistency::all:
      counted.required = static_cast<uint32_t>(counted.nodes.size());
      break;
    case Consistency::serial:
    case Consistency::local_serial:
      return fail(ErrorCode::invalid_argument, "{} is not supported for this request", to_string(consistency));
  }
  // All datacenters of the keyspace are gone. ANY and ALL must not acknowledge what no node stores.
  if (replicas.empty()) result.quorums.front().required = 1;
  return result;
}

Result<Requirement> require(Consistency consistency, const Shard& shard, bool write, const ClusterState& cluster,
                            const std::string& local_datacenter) {
  TRY(Requirement now, require(consistency, shard.replicas, cluster, local_datacenter));
  // Fewer replicas than the level asks for have all writes, as long as each write reaches all of them.
  Quorum& first = now.quorums.front();
  const bool is_counted = consistency == Consistency::two || consistency == Consistency::three;
  if (is_counted && first.required <= shard.target.size())
    first.required = std::min(first.required, static_cast<uint32_t>(first.nodes.size()));
  if (!shard.moving() || !(write || shard.settling)) return now;
  TRY(Requirement next, require(consistency, shard.target, cluster, local_datacenter));
  for (Quorum& quorum : next.quorums) now.quorums.push_back(std::move(quorum));
  for (NodeId node : next.others)
    if (!contains(now.others, node)) now.others.push_back(node);
  return now;
}

void Requirement::add(const Requirement& other) {
  quorums.insert(quorums.end(), other.quorums.begin(), other.quorums.end());
  std::erase_if(others, [&](NodeId node) { return !contains(other.others, node); });
}

bool Requirement::enough(NodeId node) const {
  return std::ranges::all_of(quorums, [&](const Quorum& quorum) {
    return quorum.required == 0 || (quorum.required == 1 && contains(quorum.nodes, node));
  });
}

std::vector<NodeId> Requirement::all_counted() const {
  const auto counts_twice = [&](NodeId node) {
    return std::ranges::count_if(quorums, [&](const Quorum& quorum) { return contains(quorum.nodes, node); }) > 1;
  };
  std::vector<NodeId> all;
  for (const bool twice : {true, false})
    for (const Quorum& quorum : quorums)
      for (NodeId node : quorum.nodes)
        if (counts_twice(node) == twice && !contains(all, node)) all.push_back(node);
  return all;
}

uint32_t count_up(const std::vector<NodeId>& nodes, const Liveness& liveness) {
  return static_cast<uint32_t>(std::ranges::count_if(nodes, [&](NodeId node) { return liveness.up(node); }));
}

}  // namespace asterism::tables
