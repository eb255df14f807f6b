// The command about queues.
#pragma once

#include "front/command/command.h"
#include "front/command/route_client.h"

namespace asterism {

void add_queues_commands(CLI::App& app, Chosen& chosen, DemoParts& demo);
DemoPartKind queues_demo();
Result<RouteClient> open_queues(RealCore& core, const std::string& data);

}  // namespace asterism
