#include "services/log/partitions/markers.h"

#include "services/log/defects.h"
#include "services/log/partitions/partitioned_log.h"

namespace asterism::log {

namespace {

/// Both requests: the consensus group as a varint, and a SentMarker. No answer but errors.
constexpr RpcMethod partition_marker = 210, consumer_group_marker = 211;
constexpr size_t markers_in_flight = 64;

struct SentMarker {
  ProducerEpoch producer;
  int64_t number = 0;
  bool commits = false;
  std::string consumer_group{};
  void fields(auto& io) { io(producer, number, commits, consumer_group); }
};

std::unexpected<Error> not_written() { return fail(ErrorCode::not_leader, "this node could not write the marker"); }

}  // namespace

struct Markers::Round {
  const Transaction& transaction;
  Instant deadline;
  size_t next = 0;  // counts the consumer groups, and then the partitions
  bool has_failed = false;

  size_t size() const { return transaction.participants.groups.size() + transaction.participants.partitions.size(); }
};

Markers::Markers(PartitionedLog& log) : log_(log) {
  Rpc& rpc = log.context().member.rpc;
  rpc.handle(partition_marker, [this](RpcRequest request) { return serve_partition(std::move(request)); });
  rpc.handle(consumer_group_marker, [this](RpcRequest request) { return serve_group(std::move(request)); });
}

Task<bool> Markers::send(const Transaction& transaction, Instant deadline) {
  ASSERT(transaction.needs_markers());
  Round round{.transaction = transaction, .deadline = deadline};
  TaskGroup workers(log_.context().executor);
  while (workers.size() < std::min(round.size(), markers_in_flight)) workers.spawn(work(round));
  co_await workers.join();
  co_return !round.has_failed || log_.context().defects.has(defect::lose_markers);
}

Task<void> Markers::work(Round& round) {
  const Transaction& transaction = round.transaction;
  const auto& [partitions, groups] = transaction.participants;
  while (round.next < round.size()) {
    const size_t index = round.next++;
    SentMarker marker{.producer = transaction.marked,
                      .number = transaction.marked_number,
                      .commits = transaction.state == Transaction::State::committing};
    const bool is_for_group = index < groups.size();
    if (is_for_group) marker.consumer_group = groups[index];
    if (is_for_group && log_.topics().coordinators().empty())
      (void)co_await log_.find_coordinator(marker.consumer_group, round.deadline);
    const ShardId target = is_for_group ? log_.coordinating(marker.consumer_group)
                                        : ShardId{static_cast<uint64_t>(partitions[index - groups.size()])};
    const RpcMethod method = is_for_group ? consumer_group_marker : partition_marker;
    const bool is_written =
        target && co_await send_to(target, method, transaction_format::encode(marker), round.deadline);
    round.has_failed |= !is_written;
  }
}

Task<bool> Markers::send_to(ShardId group, RpcMethod method, Bytes marker, Instant deadline) {
  const auto call = [&] { return log_.call_leader(group, method, marker, PartitionedLog::Repeat::always, deadline); };
  Result<Bytes> sent = co_await call();
  if (sent || sent.error().code != ErrorCode::not_found) co_return sent.has_value();
  // A topic of which this node has not heard yet is not deleted.
  if (!co_await log_.context().member.metadata.barrier(deadline)) co_return false;
  sent = co_await call();
  co_return sent || sent.error().code == ErrorCode::not_found;
}

Task<Result<Bytes>> Markers::serve_partition(RpcRequest request) {
  ByteReader in(request.payload);
  const std::shared_ptr<Partition> partition = log_.partition(ShardId{in.varint()});
  CO_TRY(const auto sent, transaction_format::decode<SentMarker>(in.rest()));
  const kafka::Marker marker{
      .producer = sent.producer.id, .epoch = sent.producer.epoch, .commits = sent.commits, .number = sent.number};
  if (partition == nullptr || !co_await partition->end_transaction(marker, request.deadline)) co_return not_written();
  co_return Bytes();
}

Task<Result<Bytes>> Markers::serve_group(RpcRequest request) {
  ByteReader in(request.payload);
  const std::shared_ptr<Coordinator> coordinator = log_.coordinator(ShardId{in.varint()});
  CO_TRY(auto sent, transaction_format::decode<SentMarker>(in.rest()));
  if (coordinator == nullptr) co_return not_written();
  const TransactionStep step{.kind = sent.commits ? TransactionStep::Kind::commit : TransactionStep::Kind::abort,
                             .producer = sent.producer.id,
                             .number = sent.number};
  if (co_await coordinator->end_transaction(std::move(sent.consumer_group), step) != LogError::none)
    co_return not_written();
  co_return Bytes();
}

}  // namespace asterism::log
