// Where the load of each service lies, and what would help. Pure.
#pragma once

#include <boost/json/array.hpp>
#include <functional>

#include "engine/cluster/group_load.h"
#include "front/service/service.h"

namespace asterism {

/// Loads are fractions of one processor, as the leaders of groups measure them.
struct ServiceLoad {
  std::string service;
  double load = 0;
  size_t groups = 0;  // the number of groups that have any load
  NodeId busiest_node;
  double node_load = 0;
  ScalingHint busiest_group;
  double group_load = 0;
  std::vector<group::Activity::HotKey> hot_keys{};  // the hot keys of the busiest group
  std::string_view advice{};
};

/// Returns the name of a group's service, and the service's description of the group.
using NameGroup = std::function<std::pair<std::string, ScalingHint>(const GroupInfo&)>;

/// Returns each service's load, the busiest service first. Nearly idle services are left out.
std::vector<ServiceLoad> report_load(const GroupMap& groups, const LoadSurvey& survey, const NameGroup& name);

/// Returns the loads as JSON for GET /busiest.
boost::json::array load_json(const std::vector<ServiceLoad>& services, const ClusterState& cluster, bool names_keys);

}  // namespace asterism
