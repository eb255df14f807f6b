#include "services/log/kafka/assignments.h"

#include "services/log/kafka/broker.h"

namespace asterism::kafka {

std::vector<NodeId> nodes_of(const std::vector<int32_t>& broker_ids) {
  std::vector<NodeId> nodes;
  for (const int32_t id : broker_ids) nodes.push_back(NodeId{static_cast<uint32_t>(id)});
  return nodes;
}

std::vector<int32_t> broker_ids_of(const std::vector<NodeId>& nodes) {
  std::vector<int32_t> ids;
  for (const NodeId node : nodes) ids.push_back(static_cast<int32_t>(node.value));
  return ids;
}

Status check_new_assignments(const log::Topics& topics, const log::ReplicaLists& lists, size_t copies) {
  for (const std::vector<NodeId>& replicas : lists) {
    TRY_STATUS(topics.check_assignment(replicas));
    if (replicas.size() != copies)
      return fail(ErrorCode::invalid_argument, "All partitions must have the same number of replicas, {}", copies);
  }
  return {};
}

Error assignment_error(const asterism::Error& error) {
  if (error.code == ErrorCode::already_exists) return Error::reassignment_in_progress;
  return error.code == ErrorCode::invalid_argument ? Error::invalid_replica_assignment : error_of(error);
}

}  // namespace asterism::kafka
