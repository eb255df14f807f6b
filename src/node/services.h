// The services that a node runs, and lookups over their descriptors.
#pragma once

#include "gateway/service_descriptor.h"

namespace asterism {

/// A program with further services adds them before it does anything else.
std::vector<ServiceDescriptor>& all_services();

struct DeclaredPort {
  const ServiceDescriptor& service;
  const ServicePort& port;
};
std::vector<DeclaredPort> all_ports();
std::vector<const ServiceSetting*> all_settings();
/// The engine's too.
std::vector<Defect> all_defects();
std::optional<Defect> find_defect(std::string_view name);

}  // namespace asterism
