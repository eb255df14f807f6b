// What `asterism db` asks.
#pragma once

#include "services/databases/server/overseer.h"

namespace asterism::databases {

/// The arguments must outlive the routes.
std::vector<ServiceRoute> database_routes(const ServiceContext& context, Overseer& overseer);

}  // namespace asterism::databases
