// Asks whether a machine may be stopped or wiped now: asterism node check.
#pragma once

#include "front/command/ask_nodes.h"
#include "front/command/command.h"

namespace asterism {

/// Sends GET /clearance to the node `asked`, about the machine `name`. Errors: those of ask_node().
Result<boost::json::object> ask_clearance(const NodeConfig& asked, const std::string& name);

/// Prints a line for each obstacle in the answer. Without `of_wipe`, prints only the obstacles to a stop.
void print_obstacles(const boost::json::object& clearance, bool of_wipe);

/// Prints a line if some data would have no majority without the machine.
void print_outage(const boost::json::object& clearance);

void add_check_command(CLI::App& node, Chosen& chosen);

}  // namespace asterism
