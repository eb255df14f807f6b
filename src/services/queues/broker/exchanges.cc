#include "services/queues/broker/exchanges.h"

namespace asterism::queues {

Task<Status> Exchanges::refresh(Duration limit) {
  if (co_await member_.metadata.barrier(member_.ports.executor.now() + limit)) co_return Status();
  co_return fail(ErrorCode::timeout, "the metadata log has no leader that answers");
}

Task<Status> Exchanges::change(proto::TopologyChange change) {
  CO_TRY_STATUS(co_await refresh());
  CO_TRY(const bool is_needed, topology_.needs(change));
  if (!is_needed) co_return Status();
  CO_TRY_STATUS(co_await member_.metadata.propose(Topology::section_name, change.SerializeAsString(), deadline()));
  co_return Status();
}

Task<Status> Exchanges::unbind_deleted(const proto::QueueName& queue) {
  proto::TopologyChange unbinding;
  unbinding.set_vhost(queue.vhost());
  *unbinding.mutable_unbind_queue() = queue;
  return change(std::move(unbinding));
}

}  // namespace asterism::queues
