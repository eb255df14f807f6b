// ZooKeeper's clients for the simulator. They need the port "zookeeper".
#pragma once

#include "front/service/service_descriptor.h"

namespace asterism::keys::zookeeper {

std::unique_ptr<simulation::Workload> make_workload(simulation::ClientView& cluster, simulation::Verdict& verdict,
                                                    Random& plan);

}  // namespace asterism::keys::zookeeper
