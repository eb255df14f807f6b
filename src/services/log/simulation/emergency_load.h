// Topics with one, two and three replicas in the simulator's emergencies. Some batches have a megabyte, segments are
// small, and old records are deleted now and then, so that new replicas begin with a snapshot.
#pragma once

#include "front/simulation/emergency_workload.h"

namespace asterism::simulation {

std::unique_ptr<EmergencyWorkload> make_emergency_topics(ClientView& cluster, Verdict& verdict, size_t nodes);

}  // namespace asterism::simulation
