// Keyspaces with one, two and three replicas in the simulator's emergencies, written at QUORUM.
#pragma once

#include <memory>

#include "front/service/service_descriptor.h"

namespace asterism::simulation {

std::unique_ptr<EmergencyWorkload> make_emergency_keyspaces(ClientView& cluster, Verdict& verdict, size_t nodes);

}  // namespace asterism::simulation
