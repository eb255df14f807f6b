#include "engine/cluster/loss_risks.h"

#include <algorithm>

namespace asterism {

std::string_view to_string(FailureDomain domain) {
  if (domain == FailureDomain::machine) return "machine";
  return domain == FailureDomain::rack ? "rack" : "datacenter";
}

LossRisks::LossRisks(const NodePlaces& members) {
  std::map<NodeId, size_t> machines;
  std::map<std::pair<std::string, std::string>, size_t> racks;
  std::map<std::string, size_t> datacenters;
  for (const auto& [node, place] : members)
    domains_[node] = {machines.try_emplace(machine_of(node, place), machines.size()).first->second,
                      racks.try_emplace({place.datacenter, place.rack}, racks.size()).first->second,
                      datacenters.try_emplace(place.datacenter, datacenters.size()).first->second};
  // Where each datacenter is one rack, its operator thinks of datacenters.
  counts_ = {machines.size(), racks.size() > datacenters.size() ? racks.size() : 1, datacenters.size()};
}

std::optional<LossRisk> LossRisks::of(const std::vector<NodeId>& replicas) const {
  for (size_t kind = 0; kind < domain_kinds; ++kind) {
    if (counts_[kind] < 2) continue;
    std::map<size_t, size_t> replicas_in;
    size_t most = 0;
    for (const NodeId node : replicas)
      if (const auto member = domains_.find(node); member != domains_.end())
        most = std::max(most, ++replicas_in[member->second[kind]]);
    if (most > 0 && 2 * most >= replicas.size())
      return LossRisk{.domain = static_cast<FailureDomain>(kind), .loses_data = most == replicas.size()};
  }
  return std::nullopt;
}

}  // namespace asterism
