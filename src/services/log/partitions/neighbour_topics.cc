#include "services/log/partitions/neighbour_topics.h"

#include "engine/runtime/timeout.h"
#include "services/log/records/partitioner.h"

namespace asterism::log {
namespace {

/// Each request begins with the partition's group as a varint. Then: nothing, or an offset and the milliseconds to wait
/// for a record there, answered by start and stable end; an offset, and a byte if open transactions are skipped,
/// answered by batches; a batch, answered by nothing.
constexpr RpcMethod partition_offsets = 203, partition_fetch = 204, partition_append = 205;
/// The group; the writer (sized), its epoch and its confirmed round (WriterFences::Claim); the batch. Answered by
/// nothing, or by the round for which the writer must confirm its epoch.
constexpr RpcMethod partition_fenced_append = 212;
/// Each needs another change of the partition's leader.
constexpr int confirmations_max = 10;

constexpr Duration neighbour_limit = 10s;
constexpr size_t neighbour_read_bytes = 1 << 20, neighbour_batch_bytes = 256 << 10, record_overhead_bytes = 32;

size_t size_of(const kafka::Record& record) {
  size_t bytes =
      record_overhead_bytes + (record.key ? record.key->size() : 0) + (record.value ? record.value->size() : 0);
  for (const auto& [key, value] : record.headers)
    bytes += record_overhead_bytes + key.size() + (value ? value->size() : 0);
  return bytes;
}

kafka::Record from_neighbour(TopicAccess::Record record) {
  kafka::Record converted;
  converted.timestamp = record.timestamp_ms;
  converted.key = std::move(record.key);
  converted.value = std::move(record.value);
  for (auto& [name, value] : record.headers) converted.headers.push_back({std::move(name), std::move(value)});
  return converted;
}

TopicAccess::Record for_neighbour(kafka::Record record) {
  TopicAccess::Record converted{.key = std::move(record.key),
                                .value = std::move(record.value),
                                .timestamp_ms = record.timestamp,
                                .offset = static_cast<uint64_t>(record.offset)};
  for (auto& [key, value] : record.headers) converted.headers.push_back({std::move(key), std::move(value)});
  return converted;
}

/// Errors: too_large, corrupt.
Result<std::vector<kafka::Record>> read_bounded(const kafka::RecordBatch& header, BytesView batch) {
  kafka::RecordScan scan(header, batch, NeighbourTopics::unpacked_bytes_max);
  for (bool more = true; more;) {
    TRY(more, scan.step());
  }
  return kafka::read_records(batch);
}

/// Watches a partition for as long as it exists.
class WriteWaiter final : public Watcher {
 public:
  explicit WriteWaiter(Partition& partition) : partition_(partition) { partition_.watch(*this); }
  ~WriteWaiter() override { partition_.unwatch(*this); }
  void written() override { writes.wake_all(); }

  WaitQueue writes;

 private:
  Partition& partition_;
};

TopicAccess::Offsets decode_offsets(BytesView answer) {
  ByteReader in(answer);
  return {.start = in.varint(), .end = in.varint()};
}

}  // namespace

std::unexpected<Error> neighbour_error(LogError error) {
  switch (error) {
    case LogError::not_leader:
      return fail(ErrorCode::not_leader, "the partition has no leader");
    case LogError::timed_out:
      return fail(ErrorCode::timeout, "too few replicas of the partition answered");
    case LogError::too_few_replicas:
      return fail(ErrorCode::unavailable, "fewer replicas are up than the topic's min.insync.replicas");
    case LogError::offset_out_of_range:
      return fail(ErrorCode::invalid_argument, "the offset is outside the partition");
    case LogError::batch_too_large:
      return fail(ErrorCode::too_large, "the records are larger than the topic's max.message.bytes");
    case LogError::sequence_out_of_order:
      return fail(ErrorCode::invalid_argument, "the partition expects another sequence number of this producer");
    case LogError::key_missing:
      return fail(ErrorCode::invalid_argument, "a record of a compacted topic needs a key");
    case LogError::invalid_timestamp:
      return fail(ErrorCode::invalid_argument, "the topic does not allow the timestamp of a record");
    default:
      return fail(ErrorCode::unavailable, "the partition's disk is full, or its files are damaged");
  }
}

NeighbourTopics::NeighbourTopics(PartitionedLog& log) : log_(log), context_(log.context()) {
  context_.neighbours.topics = this;
  Rpc& rpc = context_.member.rpc;
  rpc.handle(partition_offsets, [this](RpcRequest request) { return serve_offsets(std::move(request)); });
  rpc.handle(partition_fetch, [this](RpcRequest request) { return serve_fetch(std::move(request)); });
  rpc.handle(partition_append, [this](RpcRequest request) { return serve_append(std::move(request)); });
  rpc.handle(partition_fenced_append, [this](RpcRequest request) { return serve_fenced_append(std::move(request)); });
}

Status NeighbourTopics::check(const std::string& user, Permission permission, const std::string& topic) const {
  TRY(const std::optional<Principal> role, acting_role(context_.access, context_.logins != nullptr, user));
  if (!role || role->may(permission, topic_resource(topic))) return {};
  if (permission == Permission::create && may_create(role, topic)) return {};
  const char* verb = permission == Permission::read ? "read" : permission == Permission::write ? "write to" : "create";
  return fail(ErrorCode::unauthorized, "{} may not {} topic {}", user, verb, topic);
}

/// A copy, since the topic may be deleted while a call waits.
Task<Result<Topic>> NeighbourTopics::find(std::string name) {
  if (log_.topics().find(name) == nullptr)
    CO_TRY_STATUS(co_await context_.member.metadata.barrier(context_.executor.now() + neighbour_limit));
  const Topic* topic = log_.topics().find(name);
  if (topic == nullptr) co_return fail(ErrorCode::not_found, "there is no topic {}", name);
  co_return *topic;
}

Task<Result<Topic>> NeighbourTopics::find_or_create(std::string user, std::string name) {
  if (auto found = co_await find(name); found || found.error().code != ErrorCode::not_found) co_return found;
  if (!context_.settings.flag(auto_create_topics))
    co_return fail(ErrorCode::not_found, "there is no topic {}, and auto_create_topics is off", name);
  CO_TRY_STATUS(check(user, Permission::create, name));
  PartitionedLog::NewTopic wanted;
  wanted.name = name;
  const auto created = co_await log_.create(std::move(wanted), context_.executor.now() + neighbour_limit);
  if (!created && created.error().code != ErrorCode::already_exists) co_return fail(created.error());
  co_return co_await find(std::move(name));
}

Task<Result<ShardId>> NeighbourTopics::find_partition(std::string topic, int32_t partition) {
  CO_TRY(const Topic found, co_await find(std::move(topic)));
  if (partition < 0 || static_cast<size_t>(partition) >= found.partitions.size())
    co_return fail(ErrorCode::not_found, "topic {} has partitions 0 to {}", found.name, found.partitions.size() - 1);
  co_return found.partitions[static_cast<size_t>(partition)];
}

Task<Result<TopicAccess::Description>> NeighbourTopics::describe(std::string user, std::string topic,
                                                                 Permission permission) {
  CO_TRY_STATUS(check(user, permission, topic));
  CO_TRY(const Topic found, co_await find(std::move(topic)));
  co_return Description{.id = found.id.to_string(), .partitions = static_cast<int32_t>(found.partitions.size())};
}

Task<Result<std::vector<TopicAccess::Offsets>>> NeighbourTopics::offsets(std::string user, std::string topic) {
  CO_TRY_STATUS(check(user, Permission::read, topic));
  CO_TRY(const Topic found, co_await find(std::move(topic)));
  std::vector<Offsets> all;
  for (const ShardId group : found.partitions) {
    CO_TRY(const Offsets each, co_await offsets_of(group));
    all.push_back(each);
  }
  co_return all;
}

Task<Result<TopicAccess::Offsets>> NeighbourTopics::offsets_of(ShardId group) {
  CO_TRY(const Bytes answer, co_await call_leader(group, partition_offsets, {}));
  co_return decode_offsets(answer);
}

Task<Result<TopicAccess::Offsets>> NeighbourTopics::wait(std::string user, std::string topic, int32_t partition,
                                                         uint64_t offset, Duration patience) {
  CO_TRY_STATUS(check(user, Permission::read, topic));
  CO_TRY(const ShardId group, co_await find_partition(std::move(topic), partition));
  Bytes request;
  ByteWriter out(request);
  out.varint(offset);
  out.varint(static_cast<uint64_t>(patience / 1ms));
  const Instant deadline = context_.executor.now() + patience + neighbour_limit;
  CO_TRY(const Bytes answer, co_await log_.call_leader(group, partition_offsets, std::move(request),
                                                       PartitionedLog::Repeat::always, deadline));
  co_return decode_offsets(answer);
}

Task<Result<TopicAccess::Records>> NeighbourTopics::read(std::string user, std::string topic, int32_t partition,
                                                         uint64_t offset) {
  CO_TRY_STATUS(check(user, Permission::read, topic));
  CO_TRY(const ShardId group, co_await find_partition(std::move(topic), partition));
  co_return co_await read_from(group, offset);
}

Task<Result<TopicAccess::Records>> NeighbourTopics::read_from(ShardId group, uint64_t offset) {
  CO_TRY(const Bytes batches, co_await fetch_batches(group, offset, Partition::AtOpen::stop));
  Records page{.records = {}, .next = offset};
  size_t bytes = 0;
  for (BytesView rest = batches; !rest.empty() && bytes < neighbour_read_bytes;) {
    CO_TRY(const kafka::RecordBatch header, kafka::read_batch_header(rest));
    if (!kafka::batch_is_whole(header, rest))
      co_return fail(ErrorCode::corrupt, "the batch at offset {} is damaged", header.base_offset);
    CO_TRY(auto records, read_bounded(header, rest.substr(0, header.bytes)));
    for (kafka::Record& record : records) {
      if (header.control || static_cast<uint64_t>(record.offset) < offset) continue;
      bytes += size_of(record);
      page.records.push_back(for_neighbour(std::move(record)));
    }
    page.next = static_cast<uint64_t>(header.next_offset());
    rest.remove_prefix(header.bytes);
  }
  co_return page;
}

Task<Result<Bytes>> NeighbourTopics::fetch_batches(ShardId group, uint64_t offset, Partition::AtOpen at_open) {
  Bytes from;
  ByteWriter(from).varint(offset);
  if (at_open == Partition::AtOpen::skip) from.push_back('s');
  return call_leader(group, partition_fetch, std::move(from));
}

Task<Status> NeighbourTopics::append(std::string user, std::string topic, std::vector<Record> records, Fence fence) {
  CO_TRY_STATUS(check(user, Permission::write, topic));
  if (topic == offsets_topic) co_return fail(ErrorCode::invalid_argument, "only the log writes to topic {}", topic);
  CO_TRY(const Topic found, co_await find_or_create(std::move(user), std::move(topic)));
  const size_t partitions = found.partitions.size(), without_key = next_partition_++ % partitions;
  const int64_t now_ms = context_.clock.wall_now().us / 1000;
  std::map<size_t, std::vector<kafka::Record>> by_partition;
  for (Record& record : records) {
    if (record.timestamp_ms == 0) record.timestamp_ms = now_ms;
    auto& of_partition = by_partition[record.key ? kafka::partition_of(*record.key, partitions) : without_key];
    of_partition.push_back(from_neighbour(std::move(record)));
  }
  for (auto& [index, each] : by_partition)
    CO_TRY_STATUS(co_await append_to(found.partitions[index], std::move(each), fence));
  co_return Status();
}

int32_t NeighbourTopics::partition_of(BytesView key, int32_t partitions) const {
  return static_cast<int32_t>(kafka::partition_of(key, static_cast<size_t>(partitions)));
}

NodeId NeighbourTopics::leader_of(const std::string& topic, int32_t partition) const {
  const Topic* found = log_.topics().find(topic);
  if (found == nullptr || partition < 0 || static_cast<size_t>(partition) >= found->partitions.size()) return {};
  return log_.place(found->partitions[static_cast<size_t>(partition)]).leader;
}

Task<Result<int64_t>> NeighbourTopics::new_producer() {
  return log_.new_producer(context_.executor.now() + neighbour_limit);
}

Task<Status> NeighbourTopics::append_once(std::string user, std::string topic, Numbered batch) {
  CO_TRY_STATUS(check(user, Permission::write, topic));
  if (topic == offsets_topic) co_return fail(ErrorCode::invalid_argument, "only the log writes to topic {}", topic);
  CO_TRY(const ShardId group, co_await find_partition(std::move(topic), batch.partition));
  std::vector<kafka::Record> records;
  for (Record& record : batch.records) records.push_back(from_neighbour(std::move(record)));
  const Bytes anonymous = kafka::write_batch(records);
  CO_TRY(kafka::RecordBatch header, kafka::read_batch_header(anonymous));
  header.producer_id = batch.producer;
  header.producer_epoch = 0;
  header.base_sequence = batch.first_sequence;
  Bytes numbered = kafka::assemble_batch(header, BytesView(anonymous).substr(kafka::record_batch_header_bytes));
  CO_TRY_STATUS(co_await log_.call_leader(group, partition_append, std::move(numbered), PartitionedLog::Repeat::always,
                                          context_.executor.now() + neighbour_limit));
  co_return Status();
}

Task<Status> NeighbourTopics::append_to(ShardId group, std::vector<kafka::Record> records, Fence fence) {
  for (size_t next = 0; next < records.size();) {
    std::vector<kafka::Record> batch;
    for (size_t bytes = 0; next < records.size(); ++next) {
      bytes += size_of(records[next]);
      if (bytes > neighbour_batch_bytes && !batch.empty()) break;
      batch.push_back(std::move(records[next]));
    }
    if (!fence.writer.empty()) {
      CO_TRY_STATUS(co_await append_fenced(group, kafka::write_batch(batch), fence));
    } else {
      CO_TRY(std::ignore, co_await call_leader(group, partition_append, kafka::write_batch(batch)));
    }
  }
  co_return Status();
}

Task<Status> NeighbourTopics::append_fenced(ShardId group, Bytes batch, const Fence& fence) {
  uint64_t confirmed_round = 0;
  for (int attempt = 0; attempt < confirmations_max; ++attempt) {
    Bytes request;
    ByteWriter out(request);
    out.sized(fence.writer);
    out.varint(fence.epoch);
    out.varint(confirmed_round);
    out.raw(batch);
    CO_TRY(const Bytes answer, co_await call_leader(group, partition_fenced_append, std::move(request)));
    if (answer.empty()) co_return Status();
    CO_TRY_STATUS(co_await fence.confirm());
    confirmed_round = ByteReader(answer).varint();
  }
  co_return fail(ErrorCode::unavailable, "the partition's leader keeps changing");
}

Task<Result<Bytes>> NeighbourTopics::call_leader(ShardId group, RpcMethod method, Bytes argument) {
  const bool appends = method == partition_append || method == partition_fenced_append;
  const auto repeat = appends ? PartitionedLog::Repeat::if_undelivered : PartitionedLog::Repeat::always;
  return log_.call_leader(group, method, std::move(argument), repeat, context_.executor.now() + neighbour_limit);
}

Task<Result<std::shared_ptr<Partition>>> NeighbourTopics::led_partition(ShardId group, Instant deadline) {
  auto partition = log_.partition(group);
  if (partition == nullptr || !partition->leads()) co_return neighbour_error(LogError::not_leader);
  if (const auto ready = co_await partition->become_ready(deadline); !ready) co_return neighbour_error(ready.error());
  co_return partition;
}

Task<Result<Bytes>> NeighbourTopics::serve_offsets(RpcRequest request) {
  ByteReader in(request.payload);
  CO_TRY(const auto partition, co_await led_partition(ShardId{in.varint()}, request.deadline));
  if (!in.at_end()) {
    const uint64_t offset = in.varint();
    const Instant until = context_.executor.now() + static_cast<int64_t>(in.varint()) * 1ms;
    WriteWaiter waiter(*partition);
    while (partition->leads() && partition->stable_end() <= offset)
      if (!co_await with_deadline(until, woken(waiter.writes))) break;
    if (!partition->leads()) co_return neighbour_error(LogError::not_leader);
  }
  Bytes answer;
  ByteWriter out(answer);
  out.varint(partition->start());
  out.varint(partition->stable_end());
  co_return answer;
}

Task<Result<Bytes>> NeighbourTopics::serve_fetch(RpcRequest request) {
  ByteReader in(request.payload);
  CO_TRY(const auto partition, co_await led_partition(ShardId{in.varint()}, request.deadline));
  const uint64_t offset = in.varint();
  const auto at_open = in.at_end() ? Partition::AtOpen::stop : Partition::AtOpen::skip;
  const auto fetched = co_await partition->fetch_committed(offset, neighbour_read_bytes, at_open);
  if (!fetched) co_return neighbour_error(fetched.error());
  co_return joined(fetched->batches);
}

Task<Result<Bytes>> NeighbourTopics::serve_append(RpcRequest request) {
  const Buffer payload = std::move(request.payload);
  ByteReader in(payload);
  CO_TRY(const auto partition, co_await led_partition(ShardId{in.varint()}, request.deadline));
  CO_TRY_STATUS(co_await append_here(*partition, payload.keep(in.rest()), {}, request.deadline));
  co_return Bytes();
}

Task<Result<Bytes>> NeighbourTopics::serve_fenced_append(RpcRequest request) {
  const Buffer payload = std::move(request.payload);
  ByteReader in(payload);
  CO_TRY(const auto partition, co_await led_partition(ShardId{in.varint()}, request.deadline));
  const WriterFences::Claim claim{.writer = Bytes(in.sized()), .epoch = in.varint(), .confirmed_round = in.varint()};
  const group::Term term = partition->ready_term();
  if (!fences_) fences_.emplace(context_.random.next());
  const WriterFences::Verdict verdict = fences_->admit(partition->group(), term, claim);
  if (verdict.kind == WriterFences::Verdict::Kind::fenced) co_return fenced_off(claim.writer);
  Bytes answer;
  if (verdict.kind == WriterFences::Verdict::Kind::unconfirmed) {
    fences_->keep_only([this](ShardId group) { return context_.member.local_groups.is_leader(group); });
    ByteWriter(answer).varint(verdict.round);
    co_return answer;
  }
  CO_TRY_STATUS(co_await append_here(*partition, payload.keep(in.rest()), {.term = term.value}, request.deadline));
  co_return answer;
}

Task<Status> NeighbourTopics::append_here(Partition& partition, Buffer batch, Admission admission, Instant deadline) {
  const Topic* topic = log_.topics().topic_of(partition.group());
  if (topic == nullptr) co_return fail(ErrorCode::not_found, "the topic was deleted");
  const auto replicas = log_.replicas_to_await(*topic, partition.group());
  if (!replicas) co_return neighbour_error(replicas.error());
  const auto appending =
      co_await partition.append(std::move(batch), TopicSettings::of(topic->settings), deadline, admission);
  if (!appending) co_return neighbour_error(appending.error());
  // The next leader may still commit the batch.
  if (!co_await partition.finish(**appending, deadline)) co_return neighbour_error(LogError::timed_out);
  if (*replicas && !co_await partition.await_replicas(**replicas, deadline))
    co_return neighbour_error(LogError::timed_out);
  co_return Status();
}

}  // namespace asterism::log
