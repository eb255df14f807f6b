#include "front/service/services.h"

namespace asterism {

std::vector<ServiceDescriptor>& all_services() {
  static std::vector<ServiceDescriptor> services;
  return services;
}

std::vector<std::string_view>& lacking_services() {
  static std::vector<std::string_view> names;
  return names;
}

std::string lacking_services_hint() {
  if (lacking_services().empty()) return {};
  return fmt::format("; this program was built without {}: build it with ASTERISM_BUILD_SERVICES=all",
                     fmt::join(lacking_services(), ", "));
}

std::vector<DeclaredPort> all_ports() {
  std::vector<DeclaredPort> all;
  for (const ServiceDescriptor& service : all_services())
    for (const ServicePort& port : service.ports) all.push_back({service, port});
  return all;
}

std::vector<const ServiceSetting*> all_settings() {
  std::vector<const ServiceSetting*> all;
  for (const ServiceDescriptor& service : all_services()) std::ranges::copy(service.settings, std::back_inserter(all));
  return all;
}

}  // namespace asterism
