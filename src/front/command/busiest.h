// Where the load of each service lies, as `shards` and `top` show it.
#pragma once

#include <boost/json/array.hpp>

#include "front/command/ask_nodes.h"

namespace asterism {

/// Sends GET /busiest to the node with the freshest status, and returns the services. Empty if it does not answer.
boost::json::array ask_busiest(const std::vector<NodeAnswer>& answers);
/// Formats two lines of text for each service.
std::vector<std::string> busiest_lines(const boost::json::array& services);

}  // namespace asterism
