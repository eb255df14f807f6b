// Which nodes a rescue gives up, and what may be missing without them. Pure.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "engine/cluster/health.h"

namespace asterism {

/// Data of a service that a rescued cluster may lack, such as "the latest writes to topic orders".
struct MissingData {
  std::string service, what;
  bool operator==(const MissingData&) const = default;
};

struct RescuePlan {
  std::set<NodeId> stay{}, gone{};  // members and joiners
  /// The names of their machines. The metadata forgets those that are gone.
  std::vector<std::string> stay_names{}, gone_names{};
  std::vector<MissingData> missing{};
  bool operator==(const RescuePlan&) const = default;
};

/// What the nodes that answer know. Both sets have only members and joiners.
struct RescueFacts {
  std::set<NodeId> down{};
  std::set<NodeId> shunned{};  // by a rescue that has begun; a subset of `down`
  bool metadata_has_majority = true;
};

using NameOfScope = std::function<ScopeName(const std::string& scope)>;

/// Gives up all nodes that are down; or, where the survivors of an interrupted rescue have their majority, only those
/// that it has shunned. Errors: invalid_argument, with the command that helps instead, where a majority is left, no
/// member is down or none is up, or only some cores of a machine are down.
Result<RescuePlan> plan_rescue(const ClusterState& cluster, const RescueFacts& facts, const NameOfScope& name_of);

void write_nodes(const std::set<NodeId>& nodes, ByteWriter& out);
std::set<NodeId> read_nodes(ByteReader& in);
void write_plan(const RescuePlan& plan, ByteWriter& out);
/// The caller checks whether `in` has failed.
RescuePlan read_plan(ByteReader& in);

}  // namespace asterism
