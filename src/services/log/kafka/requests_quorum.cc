// DescribeQuorum. The cluster's metadata log stands for Kafka's __cluster_metadata, whose offsets are its indexes.
#include "engine/cluster/metadata_quorum.h"
#include "services/log/kafka/broker.h"
#include "services/log/partitions/partitioned_log.h"

namespace asterism::kafka {

namespace {

/// To the metadata's leader, without an argument. The answer is a DescribeQuorumResponse::Partition of this version.
constexpr RpcMethod quorum_of_leader = 214;
constexpr int16_t quorum_rpc_version = 2;
constexpr Duration quorum_limit = 5s, quorum_pause = 50ms;

Task<Result<Bytes>> answer_quorum(Member& member) {
  CO_TRY(const MetadataQuorum quorum, metadata_quorum(member));
  DescribeQuorumResponse::Partition partition;
  partition.leader_id = static_cast<int32_t>(member.options.self.value);
  partition.leader_epoch = static_cast<int32_t>(quorum.term);
  partition.high_watermark = static_cast<int64_t>(quorum.commit_index);
  for (const MetadataQuorum::Replica& replica : quorum.replicas) {
    auto& added = (replica.votes ? partition.voters : partition.observers).emplace_back();
    added.id = static_cast<int32_t>(replica.node.value);
    added.log_end_offset = static_cast<int64_t>(replica.last_index);
  }
  Bytes bytes;
  Encoder(bytes, quorum_rpc_version, true)(partition);
  co_return bytes;
}

Task<Result<DescribeQuorumResponse::Partition>> ask_quorum(ServiceContext& context) {
  const Instant deadline = context.executor.now() + quorum_limit;
  for (; context.executor.now() < deadline; co_await sleep_for(quorum_pause)) {
    const NodeId leader = context.member.metadata.leader();
    if (!leader) continue;
    const Result<Bytes> answer = co_await context.member.rpc.call(leader, quorum_of_leader, "", deadline);
    if (!answer) continue;
    DescribeQuorumResponse::Partition partition;
    Decoder in(*answer, quorum_rpc_version, true);
    in(partition);
    if (in.complete()) co_return partition;
  }
  co_return fail(ErrorCode::timeout, "the metadata has no leader that answers");
}

}  // namespace

void Broker::answer_quorum_calls() {
  context().member.rpc.handle(quorum_of_leader,
                              [&member = context().member](RpcRequest) { return answer_quorum(member); });
}

Task<DescribeQuorumResponse> Broker::serve(Client& client, DescribeQuorumRequest request, int16_t) {
  DescribeQuorumResponse response;
  const bool names_metadata = request.topics.size() == 1 && request.topics[0].name == "__cluster_metadata" &&
                              request.topics[0].partitions.size() == 1 && request.topics[0].partitions[0].index == 0;
  if (!names_metadata) response.error = Error::unknown_topic_or_partition;
  if (!client.may_on_cluster(Permission::describe)) response.error = Error::cluster_authorization_failed;
  if (response.error != Error::none) co_return response;
  Result<DescribeQuorumResponse::Partition> partition = co_await ask_quorum(context());
  if (!partition) {
    set_error(response, error_of(partition.error()), partition.error().message);
    co_return response;
  }
  for (const auto& voter : partition->voters) {
    const NodeInfo* node = context().member.cluster.node(NodeId{static_cast<uint32_t>(voter.id)});
    const Address address = node != nullptr ? node->client_address(endpoint_name) : Address();
    if (address.port != 0)
      response.nodes.push_back({voter.id, {{"BROKER", address.host, static_cast<int16_t>(address.port)}}});
  }
  response.topics.push_back({request.topics[0].name, {std::move(*partition)}});
  co_return response;
}

}  // namespace asterism::kafka
