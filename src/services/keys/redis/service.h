// Redis's part of the service keys.
#pragma once

#include "front/service/service.h"

namespace asterism::keys {

std::unique_ptr<Service> make_redis(ServiceContext context);

}  // namespace asterism::keys
