// The routes below /datacenters, by which an operator stretches a cluster, gives it homes, and takes over.
#pragma once

#include "front/http/http.h"
#include "node/node.h"

namespace asterism {

enum class DatacenterAction : uint8_t { stretch, unstretch, home, takeover };
const char* to_string(DatacenterAction action);

/// Performs the action, and responds with Node::datacenters(), or with the plan of a takeover.
Task<HttpResponse> change_datacenters(Node& node, Executor& executor, DatacenterAction action, HttpRequest request);

}  // namespace asterism
