// The services that the build has chosen (docs/design/building.md).
#pragma once

#include "front/service/service_descriptor.h"

namespace asterism {

/// Fills all_services() and lacking_services(). Once, before anything else.
void add_built_services();

/// A program of the machine without which a service is off, as it is in the simulator.
struct NeededProgram {
  std::string path;
  std::string advice;  // if it is missing
};
std::optional<NeededProgram> needed_program(const ServiceDescriptor& service, const ServiceSettings& settings);

}  // namespace asterism
