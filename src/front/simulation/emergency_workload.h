// A service's workload for runs in which disks and machines are lost for good. Its data has one, two and three
// replicas, and may go only where `status` has said so.
#pragma once

#include "front/service/neighbours.h"
#include "front/simulation/workload.h"

namespace asterism::simulation {

/// What an emergency has destroyed.
struct Destruction {
  size_t replicas = 0;  // of any one group, at most
  Instant since{};      // what was acknowledged before is still on the disks
};

class EmergencyWorkload : public Workload {
 public:
  /// An operator accepts the loss of what `report` names. Fails the verdict where a majority of its replicas is left.
  virtual void accept_loss(std::string_view report, Destruction destruction) = 0;
  /// Each group with so many replicas or more takes a write and serves it, or the verdict fails. With `asked`, the
  /// client learns from that node alone who leads.
  virtual Task<void> check_progress(size_t /*replicas_least*/, std::optional<size_t> /*asked*/) { co_return; }

  // These run on a node, as an application does.

  /// After set_up(), and again until it succeeds.
  virtual Task<Status> set_up_as_neighbour(Neighbours&) { co_return Status(); }
  /// After final_check(), likewise.
  virtual Task<Status> check_as_neighbour(Neighbours&) { co_return Status(); }
  /// The caller destroys it at any moment.
  virtual Task<Status> use_as_neighbour(Neighbours& neighbours) = 0;

 protected:
  using Workload::Workload;
};

}  // namespace asterism::simulation
