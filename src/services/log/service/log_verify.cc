#include "services/log/service/log_verify.h"

#include "engine/base/hash.h"

namespace asterism::log {

namespace {

constexpr RpcMethod log_digest = 201;
constexpr uint64_t read_bytes = 1 << 20;
constexpr uint64_t to_the_end = UINT64_MAX;
constexpr Duration poll = 10ms;

}  // namespace

constexpr Duration verify_poll = 50ms;
/// Each step of a compaction during the comparison of a partition makes that comparison begin again.
constexpr int verify_attempts = 2 * CompactedPrefix::steps_max;

LogVerifier::LogVerifier(PartitionedLog& log) : log_(log) {
  log.context().member.rpc.handle(log_digest, [this](RpcRequest request) { return serve_digest(std::move(request)); });
}

// Request: group, and the offsets from and behind which records count, as varints. Answer: from and to as they were,
// and a checksum of all batches between them. Both end with the generation of a compacted prefix, if there is one.

Task<Result<Bytes>> LogVerifier::serve_digest(RpcRequest request) {
  ByteReader in(request.payload);
  const auto partition = log_.partition(ShardId{in.varint()});
  uint64_t from = in.varint(), to = in.varint();
  uint64_t generation = in.at_end() ? 0 : in.varint();
  if (in.failed()) co_return fail(ErrorCode::corrupt, "a malformed request for a digest");
  if (partition == nullptr) co_return fail(ErrorCode::not_found, "the partition is not there");
  if (to == to_the_end) {
    if (!partition->leads()) co_return fail(ErrorCode::not_leader, "the partition has another leader now");
    from = partition->start();
    to = partition->end();
    generation = partition->generation();
  }
  while (partition->end() < to || partition->generation() < generation) {
    if (log_.context().executor.now() >= request.deadline) co_return fail(ErrorCode::timeout, "it lags behind");
    co_await sleep_for(poll);
  }
  Bytes answer;
  ByteWriter out(answer);
  out.varint(from);
  out.varint(to);
  uint64_t digest = 0;
  while (from < to) {
    Partition::Fetched fetched;
    const auto read = co_await partition->fetch(from, read_bytes, fetched);
    if (partition->generation() != generation)
      co_return fail(ErrorCode::wrong_epoch, "it is compacted faster than it can be compared");
    if (!read) co_return fail(ErrorCode::corrupt, "it cannot be read from record {} on", from);
    for (const BytesView batch : fetched.batches) {
      CO_TRY(const auto header, kafka::read_batch_header(batch));
      if (static_cast<uint64_t>(header.base_offset) >= to) break;
      digest = xxh3(batch) ^ (digest * 31);
      from = static_cast<uint64_t>(header.next_offset());
    }
  }
  out.u64_be(digest);
  if (generation != 0) out.varint(generation);
  co_return answer;
}

Task<Result<Bytes>> LogVerifier::ask(NodeId node, ShardId group, Range range, Instant deadline) {
  Bytes request;
  ByteWriter out(request);
  out.varint(group.value);
  out.varint(range.from);
  out.varint(range.to);
  if (range.generation != 0) out.varint(range.generation);
  co_return co_await log_.context().member.rpc.call(node, log_digest, std::move(request), deadline, RpcPriority::bulk);
}

Task<std::vector<std::string>> LogVerifier::verify_partition(std::string what, ShardId group, Duration& patience,
                                                             Instant deadline, int attempts) {
  const auto was_compacted = [&](const Result<Bytes>& answer) {
    return attempts > 1 && !answer && answer.error().code == ErrorCode::wrong_epoch;
  };
  std::vector<std::string> differences;
  const auto name_of = [&](NodeId node) { return log_.context().member.cluster.name_of(node); };
  PartitionPlace place;
  Result<Bytes> led;
  // After a start the partition may still be electing its leader.
  for (;; co_await sleep_for(verify_poll)) {
    place = log_.place(group);
    if (place.leader) led = co_await ask(place.leader, group, {.to = to_the_end}, deadline);
    const bool elects =
        !place.leader ||
        (!led && (led.error().code == ErrorCode::not_leader || led.error().code == ErrorCode::not_found));
    if (!elects || patience <= 0s) break;
    patience -= verify_poll;
  }
  if (!place.leader) co_return std::vector{what + " has no leader"};
  if (was_compacted(led)) co_return co_await verify_partition(what, group, patience, deadline, attempts - 1);
  if (!led) co_return std::vector{fmt::format("{} on {}: {}", what, name_of(place.leader), led.error().message)};
  ByteReader in(*led);
  Range range{.from = in.varint(), .to = in.varint()};
  in.u64_be();  // the checksum
  if (!in.at_end()) range.generation = in.varint();
  for (NodeId node : place.replicas) {
    if (node == place.leader) continue;
    const auto other = co_await ask(node, group, range, deadline);
    if (was_compacted(other)) co_return co_await verify_partition(what, group, patience, deadline, attempts - 1);
    if (!other) differences.push_back(fmt::format("{} on {}: {}", what, name_of(node), other.error().message));
    if (other && *other != *led)
      differences.push_back(
          fmt::format("{} on {} differs from that on {}", what, name_of(node), name_of(place.leader)));
  }
  co_return differences;
}

Task<std::vector<std::string>> LogVerifier::verify(Instant deadline) {
  std::vector<std::pair<std::string, ShardId>> partitions;
  for (const auto& [name, topic] : log_.topics().all())
    for (size_t i = 0; i < topic.partitions.size(); ++i)
      partitions.emplace_back(fmt::format("topic {}, partition {}", name, i), topic.partitions[i]);
  std::vector<std::string> differences;
  Duration patience = 5s;  // for all elections together
  for (auto& [what, group] : partitions) {
    auto found = co_await verify_partition(std::move(what), group, patience, deadline, verify_attempts);
    std::ranges::move(found, std::back_inserter(differences));
  }
  std::ranges::move(co_await log_.context().member.group_verifier().verify(coordinator_groups, deadline),
                    std::back_inserter(differences));
  std::ranges::move(co_await log_.transactions().verify(deadline), std::back_inserter(differences));
  co_return differences;
}

}  // namespace asterism::log
