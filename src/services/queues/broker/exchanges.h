// The topology as a node reads and changes it.
#pragma once

#include "engine/cluster/member.h"
#include "services/queues/limits.h"
#include "services/queues/routing/topology.h"

namespace asterism::queues {

class Exchanges {
 public:
  /// Registers the section.
  explicit Exchanges(Member& member) : member_(member) {
    member.metadata.state().add_section(Topology::section_name, topology_);
  }

  const Topology& topology() const { return topology_; }
  /// Afterwards topology() has all changes that were acknowledged before the call. Errors: timeout.
  Task<Status> refresh(Duration limit = request_limit);
  /// A change that changes nothing writes nothing. Errors: those of Topology::needs; unavailable, timeout.
  Task<Status> change(proto::TopologyChange change);
  Task<Status> unbind_deleted(const proto::QueueName& queue);

 private:
  Instant deadline() const { return member_.ports.executor.now() + request_limit; }

  Member& member_;
  Topology topology_;
};

}  // namespace asterism::queues
