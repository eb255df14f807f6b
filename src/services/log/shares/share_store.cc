#include "services/log/shares/share_store.h"

#include "services/log/partitions/partitioned_log.h"

namespace asterism::log {

namespace {

/// Both begin with a consensus group as a varint. Then a ShareExchange, answered by a GroupOffset; and nothing,
/// answered by the partition's start and end as varints.
constexpr RpcMethod coordinator_share_exchange = 215, partition_bounds = 216;

constexpr std::string_view malformed_exchange = "a malformed state of a share partition";

}  // namespace

void ShareStore::report(MetricsPage& page) const {
  page.counter("asterism_log_share_records_given_up_total",
               "Records that share groups have given up at their limit of deliveries.", exhausted_records_.total());
}

ShareStore::ShareStore(PartitionedLog& log) : log_(log) {
  Rpc& rpc = log.context().member.rpc;
  rpc.handle(coordinator_share_exchange, [this](RpcRequest request) { return serve_exchange(std::move(request)); });
  rpc.handle(partition_bounds, [this](RpcRequest request) { return serve_bounds(std::move(request)); });
}

Task<Answer<GroupOffset>> ShareStore::exchange(ShareExchange request, Instant deadline) {
  const auto answer =
      co_await log_.call_leader(log_.coordinating(request.group), coordinator_share_exchange,
                                kafka::encode_flexible(request), PartitionedLog::Repeat::always, deadline);
  if (!answer && answer.error().code == ErrorCode::too_large) co_return refuse(LogError::offset_rejected);
  if (!answer) co_return refuse(LogError::timed_out);
  Result<GroupOffset> stored = kafka::decode_flexible<GroupOffset>(*answer, malformed_exchange);
  if (!stored) co_return refuse(LogError::timed_out);
  co_return std::move(*stored);
}

Task<Result<Bytes>> ShareStore::serve_exchange(RpcRequest request) {
  const Error elsewhere{ErrorCode::not_leader, "another node coordinates the share group"};
  ByteReader in(request.payload);
  const std::shared_ptr<Coordinator> coordinator = log_.coordinator(ShardId{in.varint()});
  if (!coordinator) co_return fail(elsewhere);
  CO_TRY(ShareExchange asked, kafka::decode_flexible<ShareExchange>(in.rest(), malformed_exchange));
  Answer<GroupOffset> stored = co_await coordinator->exchange_share(std::move(asked));
  if (stored) co_return kafka::encode_flexible(*stored);
  if (stored.error() == LogError::offset_rejected) co_return fail(ErrorCode::too_large, "the share group is full");
  co_return fail(elsewhere);
}

Task<Result<ShareStore::Bounds>> ShareStore::bounds_of(ShardId partition, Instant deadline) {
  CO_TRY(const Bytes answer,
         co_await log_.call_leader(partition, partition_bounds, {}, PartitionedLog::Repeat::always, deadline));
  ByteReader in(answer);
  co_return Bounds{.start = in.varint(), .end = in.varint()};
}

Task<Result<Bytes>> ShareStore::serve_bounds(RpcRequest request) {
  const std::shared_ptr<Partition> partition = log_.partition(ShardId{ByteReader(request.payload).varint()});
  if (!partition || !co_await partition->become_ready(request.deadline))
    co_return fail(ErrorCode::not_leader, "the partition has another leader");
  Bytes answer;
  ByteWriter out(answer);
  out.varint(partition->start());
  out.varint(partition->end());
  co_return answer;
}

}  // namespace asterism::log
