// The routes of the console's page. All take and answer JSON, and need the permissions of repository/caller.h.
//
//   /content/overview {}                   totals, the first pins, names and peers, and the gateway's port
//   /content/log      {key}                the latest versions
//   /content/commit   {path, message}      publishes a path of the cluster as its next version
//   /content/pin      {cid, name}          fetches what is missing
//   /content/unpin    {cid}
//   /content/connect  {address}
#pragma once

#include "services/content/repository/repository.h"

namespace asterism::content {

/// The repository must outlive them. `gateway_port` is read at each request.
std::vector<ServiceRoute> content_routes(Repository& repository, const uint16_t& gateway_port);

}  // namespace asterism::content
