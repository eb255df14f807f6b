// Where the load of each service lies, as `shards` and `top` show it.
#pragma once

#include <boost/json/array.hpp>

#include "front/command/ask_nodes.h"

namespace asterism {

/// The services in the freshest node's answer to GET /busiest. None if it does not answer.
boost::json::array ask_busiest(const std::vector<NodeAnswer>& answers);
/// Two lines for each service.
std::vector<std::string> busiest_lines(const boost::json::array& services);

}  // namespace asterism
