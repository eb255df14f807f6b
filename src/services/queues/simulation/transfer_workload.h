// Clients of the simulator that move messages between queues in transactions.
#pragma once

#include "front/simulation/workload.h"

namespace asterism::queues {

struct TransferPlan {
  uint64_t suffix = 0;                  // of the queues' names. It varies which share a group, and which coordinates
  BytesView limited_queue = "credits";  // it refuses transfers while it is full
  int64_t length_max = 1;

  static TransferPlan from(Random& random);
};

std::unique_ptr<simulation::Workload> make_transfer_workload(simulation::ClientView& cluster,
                                                             simulation::Verdict& verdict, TransferPlan plan);

}  // namespace asterism::queues
