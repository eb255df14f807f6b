// The simulator's clients of swarms.
#pragma once

#include "front/service/service_descriptor.h"

namespace asterism::swarms {

/// One client seeds files of the cluster, fetches them as a peer, changes them and stops them. Another has the cluster
/// fetch from an honest and a lying seed. No node may send a wrong piece or serve a stopped torrent, and every torrent
/// that was acknowledged must be served whole in the end.
std::unique_ptr<simulation::Workload> make_swarm_workload(simulation::ClientView& cluster, simulation::Verdict& verdict,
                                                          Random& plan);

}  // namespace asterism::swarms
