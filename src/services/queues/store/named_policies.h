// What the policies of a virtual host mean for its queues. Pure.
#pragma once

#include "services/queues/routing/topology.h"

namespace asterism::queues {

/// Errors: invalid_argument, too_large; corrupt.
Status check_policy(const proto::NamedPolicy& policy);

/// Sets `policy`, `policy_name` and `policy_definition` from the queue's name and arguments. The command that carries
/// the definition must name the topology's policies_digest(). Errors: those of policy_of().
Status apply_policies(const Topology& topology, proto::Definition& queue);

}  // namespace asterism::queues
