// The workload of streams in the simulator.
#pragma once

#include "front/simulation/workload.h"

namespace asterism::streams {

/// Transfers between accounts go into a table, through a view into a topic, and from there into views again. Totals are
/// 0 at every read, each transfer counts once, and views that are created meanwhile equal the older ones.
std::unique_ptr<simulation::Workload> make_streams_workload(simulation::ClientView& cluster,
                                                            simulation::Verdict& verdict, Random& plan);

}  // namespace asterism::streams
