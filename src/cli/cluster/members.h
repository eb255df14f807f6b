// Changing the members of a cluster on this machine: asterism node add, decommission, remove, replace and
// cancel.
#pragma once

#include <string>

#include <boost/json/object.hpp>

#include "engine/base/result.h"
#include "front/command/command.h"
#include "front/config/node_config.h"

namespace asterism {

/// What an operator can do while most voters of the metadata are down.
inline constexpr const char* without_majority =
    "the metadata has no majority: start its voters, or let them reach one another. If most are gone for good, run "
    "asterism rescue";

void add_member_commands(CLI::App& node, Chosen& chosen);

/// Waits until the node, which runs and whose change has begun, is a member. Errors: closed where the change was
/// cancelled; unavailable where no node in the folder answers any more.
Status wait_until_member(const std::string& data, const std::string& name, bool quiet);

/// How a change that was waited for ended.
struct ChangeEnd {
  uint64_t shards = 0;  // that had to move
  bool cancelled = false;
};
/// Waits until the change of that node is over, with a bar on the terminal unless `quiet`. Errors: unavailable where no
/// node in the folder answers any more.
Result<ChangeEnd> wait_for_change(const std::string& data, const std::string& name, bool quiet);

/// The description of a joining machine: the body of POST /members/add, and a part of that of /join/begin.
boost::json::object introduction(const NodeConfig& config);

/// The current change in a node's status, in words: "n4 joins: 12 of 60 shards still move".
std::string describe_change(const boost::json::object& change);

}  // namespace asterism
