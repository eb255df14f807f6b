// The workloads of simulations in which groups split. Each is in its service's directory, in a file of its name.
#pragma once

#include "simulator/cluster.h"

namespace asterism::simulation {

/// The number of groups that each service's groups split into.
inline constexpr uint32_t split_groups = 48;

/// Appends to lists in all slots. Each list must have all acknowledged elements, once and in order.
std::unique_ptr<Workload> make_moving_slots_load(ClientView& cluster, Verdict& verdict);
/// Fills and empties many queues, while others hold a message until it expires. Each queue must deliver all confirmed
/// messages, in order.
std::unique_ptr<Workload> make_moving_queues_load(ClientView& cluster, Verdict& verdict);

}  // namespace asterism::simulation
