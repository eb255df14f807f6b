// An operator who takes backups while clients work and faults happen, and then restores some services in place.
//
// The clients of those services stop before the last backup, so their own final checks compare the restored data with
// all that was acknowledged. The other clients go on. The operator sends the requests of `asterism backup` and
// `asterism restore --replace`, interrupts some restores, and resumes them.
#pragma once

#include "simulator/cluster.h"

namespace asterism::simulation {

struct RestorePlan {
  std::set<std::string> services{};
  std::vector<Workload*> workloads{};  // all that write to those services
  Duration stop_after{0};              // of their clients
};

std::unique_ptr<Workload> make_backup_load(SimulatedCluster& cluster, Verdict& verdict, RestorePlan plan);

}  // namespace asterism::simulation
