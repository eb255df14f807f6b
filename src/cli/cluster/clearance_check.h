// Asks whether a machine may be stopped or wiped now: asterism node check.
#pragma once

#include "front/command/ask_nodes.h"
#include "front/command/command.h"

namespace asterism {

/// GET /clearance of that node, about the machine of that name. Errors: those of ask_node().
Result<boost::json::object> ask_clearance(const NodeConfig& asked, const std::string& name);

/// A line for each of the answer's obstacles; without `of_wipe` only for those against a stop.
void print_obstacles(const boost::json::object& clearance, bool of_wipe);

/// A line if some data has no majority without that machine.
void print_outage(const boost::json::object& clearance);

void add_check_command(CLI::App& node, Chosen& chosen);

}  // namespace asterism
