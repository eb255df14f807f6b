// What the loss of any one machine, rack or datacenter would lose or stop. Pure.
#pragma once

#include <array>
#include <optional>

#include "engine/cluster/spread.h"

namespace asterism {

/// Nodes that may fail together, the narrowest first.
enum class FailureDomain : uint8_t { machine, rack, datacenter };
std::string_view to_string(FailureDomain domain);

struct LossRisk {
  FailureDomain domain = FailureDomain::machine;
  bool loses_data = false;  // otherwise the remaining replicas are no majority
  auto operator<=>(const LossRisk&) const = default;
};

class LossRisks {
 public:
  explicit LossRisks(const NodePlaces& members);

  size_t count(FailureDomain domain) const { return counts_.at(static_cast<size_t>(domain)); }
  /// The narrowest domain of which one has half of the replicas or more. None where each loss leaves a majority. The
  /// only machine, rack or datacenter of a cluster is no risk that its operator must be told of.
  std::optional<LossRisk> of(const std::vector<NodeId>& replicas) const;

 private:
  static constexpr size_t domain_kinds = 3;

  std::map<NodeId, std::array<size_t, domain_kinds>> domains_;  // a number for each domain of a member
  std::array<size_t, domain_kinds> counts_{};
};

}  // namespace asterism
