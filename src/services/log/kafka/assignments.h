// Replicas as clients name them.
#pragma once

#include "services/log/kafka/messages/api.h"
#include "services/log/topics.h"

namespace asterism::kafka {

std::vector<NodeId> nodes_of(const std::vector<int32_t>& broker_ids);
std::vector<int32_t> broker_ids_of(const std::vector<NodeId>& nodes);

/// Whether new partitions may have these replicas, `copies` each. Errors: invalid_argument.
Status check_new_assignments(const log::Topics& topics, const log::ReplicaLists& lists, size_t copies);
/// For errors of requests that name replicas.
Error assignment_error(const asterism::Error& error);

}  // namespace asterism::kafka
