// The routes of the console's page.
#pragma once

#include "content/repository/repository.h"

namespace asterism::content {

/// The repository must outlive them.
inline std::vector<ServiceRoute> content_routes(Repository&) { return {}; }

}  // namespace asterism::content
