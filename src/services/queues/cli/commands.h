// The command about queues.
#pragma once

#include "front/command/command.h"
#include "front/command/route_client.h"

namespace asterism {

/// Of definitions without white space, which must fit into a request.
inline constexpr size_t queue_definitions_bytes_max = 1000 << 10;

void add_queues_commands(CLI::App& app, Chosen& chosen, DemoParts& demo);
DemoPartKind queues_demo();
Result<RouteClient> open_queues(RealCore& core, const std::string& data);

}  // namespace asterism
