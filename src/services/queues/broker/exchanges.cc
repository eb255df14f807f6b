#include "services/queues/broker/exchanges.h"

namespace asterism::queues {

FeatureLevel level_of_change(const proto::TopologyChange& change) {
  if (change.has_set_default_queue_type()) return default_type_feature_level;
  if (change.has_set_policy() || change.has_delete_policy() || change.has_set_patterns()) return policies_feature_level;
  const Bytes& type = change.declare().type();
  if (type == Exchange::delayed_type || type == Exchange::consistent_hash_type) return plugin_exchanges_feature_level;
  if (change.has_set_arguments() || change.has_place()) return protocols_feature_level;
  return queues_feature_level;
}

Task<Status> Exchanges::refresh(Duration limit) {
  if (co_await member_.metadata.barrier(member_.ports.executor.now() + limit)) co_return Status();
  co_return fail(ErrorCode::timeout, "the metadata log has no leader that answers");
}

Task<Status> Exchanges::change(proto::TopologyChange change) {
  CO_TRY_STATUS(co_await refresh());
  CO_TRY(const bool is_needed, topology_.needs(change));
  if (!is_needed) co_return Status();
  CO_TRY_STATUS(co_await member_.wait_for_level(level_of_change(change)));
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
