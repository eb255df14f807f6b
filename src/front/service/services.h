// The services of this program, and lookups over their descriptors.
#pragma once

#include "front/service/service_descriptor.h"

namespace asterism {

/// A program adds them before it does anything else (node/built_services.h).
std::vector<ServiceDescriptor>& all_services();
/// The names of those that the build has left out. Each is also the name of that service's data folder.
std::vector<std::string_view>& lacking_services();
/// For an error about a name that is not known: "; this program was built without …", or nothing.
std::string lacking_services_hint();

struct DeclaredPort {
  const ServiceDescriptor& service;
  const ServicePort& port;
};
std::vector<DeclaredPort> all_ports();
std::vector<const ServiceSetting*> all_settings();

}  // namespace asterism
