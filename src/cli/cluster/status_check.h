// `asterism status --check`: one line and an exit code, as Nagios expects them of a plugin.
#pragma once

#include <set>

#include "front/command/ask_nodes.h"

namespace asterism {

/// Both return the exit code. `problems` is the answer to GET /problems with the command's own warnings;
/// `problems_are_known` says whether a node has given that answer.
int print_check(const std::vector<NodeAnswer>& machines, const boost::json::object& problems, bool problems_are_known);
int print_critical_check(const std::string& why);

/// The words of the obstacles of that kind in `problems`, without those that are warnings too, and those about the
/// machines `left_out`.
std::vector<std::string> further_obstacles(std::string_view kind, const boost::json::object& problems,
                                           const std::set<std::string>& left_out);

}  // namespace asterism
