// Gives a test program the services of the build.
#pragma once

#include <gtest/gtest.h>

#include "front/service/services.h"
#include "node/built_services.h"

namespace asterism {

class BuiltServicesEnvironment final : public testing::Environment {
  void SetUp() override { add_built_services(); }
};

inline const testing::Environment* const built_services_environment =
    testing::AddGlobalTestEnvironment(new BuiltServicesEnvironment);

}  // namespace asterism
