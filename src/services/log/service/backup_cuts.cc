#include "services/log/service/backup_cuts.h"

#include "engine/runtime/in_parallel.h"
#include "engine/runtime/timeout.h"
#include "services/log/service/saved_offsets.h"

namespace asterism::log {

namespace {

/// The first has the partition's group as a varint. Its answer has varints too: start, end, the end of the compacted
/// records, and the producer and the first offset of each open transaction. A node that does not support
/// backup_cut_feature_level leaves out the transactions. The second has a BackupCuts::Request.
constexpr RpcMethod partition_extent = 206, cut_request = 217;

/// A hold ends by itself after this time, so commits wait no longer if the backup's node dies. The lease doubles after
/// an attempt for which it was too short.
constexpr Duration hold_lease_least = 2s, hold_lease_most = 16s;
constexpr Duration cut_attempts_limit = 30s, cut_call_limit = 10s;
/// The pause after a failed attempt is random, so that two backups do not keep meeting.
constexpr Duration cut_pause_most = 200ms;
/// A node that has restarted learns so soon that it must not compact.
constexpr Duration keep_cut_every = 1s;
constexpr size_t cut_calls_at_once = 256;

}  // namespace

bool Extent::has_open(const kafka::RecordBatch& batch) const {
  const auto first = open.find(batch.producer_id);
  return first != open.end() && std::cmp_greater_equal(batch.base_offset, first->second);
}

uint64_t Extent::stable_end() const {
  uint64_t stable = end;
  for (const auto& [producer, first] : open) stable = std::min(stable, first);
  return std::max(stable, start);
}

struct BackupCuts::Request {
  static constexpr int8_t keeps = 1, drops = 2, freezes_offsets = 3, reads_offsets = 4;

  int8_t kind = keeps;
  int64_t id = 0;
  int64_t coordinator = 0;
  std::string from{};  // the first topic that must not be compacted, or the first consumer group to read
  void fields(auto& io) { io(kind, id, coordinator, from); }
};

BackupCuts::BackupCuts(PartitionedLog& log, NeighbourTopics& leaders)
    : log_(log), member_(log.context().member), leaders_(leaders), tasks_(log.context().executor) {
  member_.rpc.handle(partition_extent, [this](RpcRequest call) { return serve_extent(std::move(call)); });
  member_.rpc.handle(cut_request, [this](RpcRequest call) { return serve(std::move(call)); });
}

// On the node that saves.

Task<Result<Extent>> BackupCuts::extent_of(ShardId group, Instant deadline) {
  CO_TRY(const Bytes answer,
         co_await log_.call_leader(group, partition_extent, {}, PartitionedLog::Repeat::always, deadline));
  ByteReader in(answer);
  Extent extent{.start = in.varint(), .end = in.varint(), .compacted_end = in.varint()};
  while (!in.at_end() && !in.failed()) {
    const auto producer = static_cast<int64_t>(in.varint());
    extent.open[producer] = in.varint();
  }
  co_return extent;
}

Task<Result<std::shared_ptr<const BackupCuts::Cut>>> BackupCuts::take(uint64_t id) {
  co_await tell_all_nodes({.kind = Request::keeps, .id = static_cast<int64_t>(id)});
  const Instant until = now() + cut_attempts_limit;
  for (Duration lease = hold_lease_least;;) {
    Result<Cut> cut = co_await take_once(id, lease);
    if (cut) co_return renew(id).cut = std::make_shared<const Cut>(std::move(*cut));
    if (now() >= until) co_return fail(cut.error());
    co_await sleep_for(static_cast<int64_t>(log_.context().random.below(cut_pause_most / 1ms)) * 1ms);
  }
}

/// It may raise the lease for the next attempt.
Task<Result<BackupCuts::Cut>> BackupCuts::take_once(uint64_t id, Duration& lease) {
  Transactions& transactions = log_.transactions();
  // Commits must not wait for an election, for a partition that rests, or for markers that are long overdue.
  CO_TRY_STATUS(co_await freeze_offsets(id, now() + cut_call_limit));
  CO_TRY_STATUS(co_await read_extents(now() + cut_attempts_limit));
  CO_TRY_STATUS(co_await transactions.finish_all_commits(now() + cut_call_limit));

  const std::vector<uint32_t> held = transactions.used_coordinators();
  const auto attempt = static_cast<int64_t>(log_.context().random.next());
  const Instant deadline = now() + lease;
  const CommitHold hold{.backup = attempt, .lease_ms = static_cast<int32_t>(lease / 1ms)};
  const Status holds = co_await transactions.hold_commits(held, hold, deadline);
  Result<Cut> cut = holds ? Result<Cut>() : fail(holds.error());
  if (holds) cut = co_await read_held(id, held, deadline);
  if (now() >= deadline) lease = std::min(2 * lease, hold_lease_most);
  // The release fails if a coordinator has decided a commit since its hold began.
  const Status released = co_await transactions.hold_commits(held, {.backup = attempt}, now() + hold_lease_least);
  CO_TRY_STATUS(cut);
  CO_TRY_STATUS(released);
  CO_TRY_STATUS(co_await member_.metadata.barrier(now() + cut_call_limit));
  if (transactions.used_coordinators() != held)
    co_return fail(ErrorCode::unavailable, "a coordinator of transactions was created during the cut");
  co_return cut;
}

/// The offsets come before the partitions, so that no offset lies behind the saved records.
Task<Result<BackupCuts::Cut>> BackupCuts::read_held(uint64_t id, std::vector<uint32_t> held, Instant deadline) {
  CO_TRY_STATUS(co_await log_.transactions().finish_indexed_commits(std::move(held), deadline));
  Cut cut;
  CO_TRY(cut.coordinators, co_await freeze_offsets(id, deadline));
  CO_TRY(cut.topics, co_await read_extents(deadline));
  co_return cut;
}

Task<Result<std::vector<BackupCuts::FrozenCoordinator>>> BackupCuts::freeze_offsets(uint64_t id, Instant deadline) {
  CO_TRY_STATUS(co_await member_.metadata.barrier(deadline));
  std::vector<FrozenCoordinator> frozen;
  for (const ShardId group : log_.topics().coordinators())
    frozen.push_back({.group = group, .node = log_.place(group).leader});
  const auto freeze = [&](size_t index) -> Task<Status> {
    const FrozenCoordinator& each = frozen[index];
    if (!each.node) co_return fail(ErrorCode::unavailable, "a coordinator of consumer groups has no leader");
    const Request request{.kind = Request::freezes_offsets,
                          .id = static_cast<int64_t>(id),
                          .coordinator = static_cast<int64_t>(each.group.value)};
    CO_TRY_STATUS(co_await member_.rpc.call(each.node, cut_request, transaction_format::encode(request), deadline));
    co_return Status();
  };
  CO_TRY_STATUS(co_await in_parallel_until_error<Status>(frozen.size(), cut_calls_at_once, freeze));
  co_return frozen;
}

Task<Result<std::vector<BackupCuts::CutTopic>>> BackupCuts::read_extents(Instant deadline) {
  CO_TRY_STATUS(co_await member_.metadata.barrier(deadline));
  std::vector<CutTopic> topics;
  std::vector<std::pair<size_t, size_t>> partitions;  // the indexes of the topic and of the partition
  for (const auto& [name, topic] : log_.topics().all()) {
    if (name == offsets_topic) continue;  // the offsets are saved with their coordinators
    for (size_t index = 0; index < topic.partitions.size(); ++index) partitions.emplace_back(topics.size(), index);
    topics.push_back({.topic = topic, .extents = std::vector<Extent>(topic.partitions.size())});
  }
  const auto read = [&](size_t number) -> Task<Status> {
    CutTopic& of = topics[partitions[number].first];
    const size_t index = partitions[number].second;
    Result<Extent> extent = co_await extent_of(of.topic.partitions[index], deadline);
    if (!extent && log_.topics().find(of.topic.id) == nullptr) co_return Status();  // the backup skips a deleted topic
    CO_TRY(of.extents[index], std::move(extent));
    of.extents[index].is_of_cut = true;
    co_return Status();
  };
  CO_TRY_STATUS(co_await in_parallel_until_error<Status>(partitions.size(), cut_calls_at_once, read));
  co_return topics;
}

Result<std::shared_ptr<const BackupCuts::Cut>> BackupCuts::find(uint64_t id) const {
  const auto kept = kept_.find(id);
  if (kept != kept_.end() && kept->second.cut) return kept->second.cut;
  return fail(ErrorCode::unavailable, "the node has restarted, or the command was silent for {} s", patience / 1s);
}

Task<Result<Bytes>> BackupCuts::read_offsets(uint64_t id, FrozenCoordinator coordinator, std::string from) {
  const Request request{.kind = Request::reads_offsets,
                        .id = static_cast<int64_t>(id),
                        .coordinator = static_cast<int64_t>(coordinator.group.value),
                        .from = std::move(from)};
  co_return co_await member_.rpc.call(coordinator.node, cut_request, transaction_format::encode(request),
                                      now() + cut_call_limit, RpcPriority::bulk);
}

Task<void> BackupCuts::keep(uint64_t id, const std::string& present_topic) {
  while (true) {
    co_await sleep_for(keep_cut_every);
    co_await tell_all_nodes({.kind = Request::keeps, .id = static_cast<int64_t>(id), .from = present_topic});
  }
}

Task<void> BackupCuts::drop(uint64_t id) {
  co_await tell_all_nodes({.kind = Request::drops, .id = static_cast<int64_t>(id)});
}

/// A node that misses the request may compact. The backup notices that when it has read the partition.
Task<void> BackupCuts::tell_all_nodes(Request request) {
  const std::vector<NodeId> nodes = member_.nodes_up();
  co_await in_parallel(nodes.size(), cut_calls_at_once, [&](size_t index) -> Task<void> {
    (void)co_await member_.rpc.call(nodes[index], cut_request, transaction_format::encode(request),
                                    now() + hold_lease_least);
  });
}

// On all nodes.

bool BackupCuts::pauses_compaction_of(const std::string& topic) const {
  return std::ranges::any_of(kept_, [&](const auto& each) { return topic >= each.second.paused_from; });
}

Task<Result<Bytes>> BackupCuts::serve(RpcRequest call) {
  CO_TRY(const auto request, transaction_format::decode<Request>(call.payload));
  const auto id = static_cast<uint64_t>(request.id);
  const ShardId group{static_cast<uint64_t>(request.coordinator)};
  if (request.kind == Request::reads_offsets) {
    const auto kept = kept_.find(id);
    if (kept == kept_.end() || !kept->second.offsets.contains(group))
      co_return fail(ErrorCode::unavailable, "a node has lost the offsets that it had frozen for the backup");
    const std::shared_ptr<FrozenOffsets> frozen = kept->second.offsets.at(group);
    co_return co_await frozen->read_page(request.from);
  }
  if (request.kind == Request::freezes_offsets) {
    CO_TRY(std::shared_ptr<FrozenOffsets> frozen, co_await FrozenOffsets::freeze(log_, group, call.deadline));
    renew(id).offsets[group] = std::move(frozen);
  } else if (request.kind == Request::keeps) {
    Kept& kept = renew(id);
    kept.paused_from = request.from;
    // The offsets are saved before the first topic.
    if (!request.from.empty()) kept.offsets.clear();
  } else {
    kept_.erase(id);
  }
  co_return Bytes();
}

Task<Result<Bytes>> BackupCuts::serve_extent(RpcRequest call) {
  const ShardId group{ByteReader(call.payload).varint()};
  CO_TRY(const auto partition, co_await leaders_.led_partition(group, call.deadline));
  // A leader that was replaced lacks the latest records. One with a full disk serves only where no other can lead.
  if (!member_.local_groups.stopped())
    CO_TRY_STATUS(co_await with_deadline(call.deadline, member_.local_groups.read_barrier(group)));
  Bytes answer;
  ByteWriter out(answer);
  out.varint(partition->start());
  out.varint(partition->end());
  out.varint(partition->compacted().end());
  for (const auto& [first, producer] : partition->producers().open_transactions()) {
    out.varint(static_cast<uint64_t>(producer));
    out.varint(first);
  }
  co_return answer;
}

BackupCuts::Kept& BackupCuts::renew(uint64_t id) {
  if (tasks_.size() == 0) tasks_.spawn(drop_abandoned());
  Kept& kept = kept_[id];
  kept.asked_at = now();
  return kept;
}

Task<void> BackupCuts::drop_abandoned() {
  while (!kept_.empty()) {
    co_await sleep_for(keep_cut_every);
    std::erase_if(kept_, [&](const auto& each) { return now() >= each.second.asked_at + patience; });
  }
}

}  // namespace asterism::log
