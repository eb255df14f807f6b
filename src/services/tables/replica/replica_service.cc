#include "services/tables/replica/replica_service.h"

#include "engine/runtime/timeout.h"
#include "services/tables/defects.h"

namespace asterism::tables {

Durability durability_of(const Keyspace& keyspace) {
  return keyspace.durable_writes ? Durability::synced : Durability::relaxed;
}

constexpr size_t max_shards_in_request = 4096;
constexpr size_t max_bytes_at_once = 2 * Mutation::max_bytes;

void RequestView::encode(ByteWriter& out) const {
  out.varint(metadata_index);
  out.varint(shards.size());
  for (const auto& [shard, epoch] : shards) {
    out.varint(shard.value);
    out.varint(epoch.value);
  }
}

Result<RequestView> RequestView::decode(ByteReader& in) {
  RequestView view;
  view.metadata_index = in.varint();
  const uint64_t count = in.varint();
  if (count > max_shards_in_request) in.fail();
  for (uint64_t i = 0; i < count && !in.failed(); ++i) {
    const ShardId shard{in.varint()};
    view.shards.emplace_back(shard, Epoch{in.varint()});
  }
  if (in.failed()) return fail(ErrorCode::corrupt, "a request between replicas is malformed");
  return view;
}

ReplicaService::ReplicaService(Member& member, const Schema& schema, Replica& replica)
    : self_(member.options.self),
      metadata_(member.metadata),
      cluster_(member.cluster),
      schema_(schema),
      replica_(replica),
      load_(schema),
      defects_(member.options.defects) {
  member.rpc.handle(rpc_method::write, [this](RpcRequest request) { return serve_write(std::move(request)); });
  member.rpc.handle(rpc_method::write_repair,
                    [this](RpcRequest request) { return serve_mutations(std::move(request), false); });
  member.rpc.handle(rpc_method::write_batch,
                    [this](RpcRequest request) { return serve_mutations(std::move(request), true); });
  member.rpc.handle(rpc_method::read, [this](RpcRequest request) { return serve_read(std::move(request)); });
}

Bytes ReplicaService::encode_write(const RequestView& view, BytesView mutation) {
  Bytes bytes;
  bytes.reserve(mutation.size() + 32);
  ByteWriter out(bytes);
  view.encode(out);
  out.raw(mutation);
  return bytes;
}

Bytes ReplicaService::encode_mutations(const RequestView& view, const std::vector<Bytes>& mutations) {
  size_t size = 32;
  for (const Bytes& mutation : mutations) size += mutation.size() + 4;
  Bytes bytes;
  bytes.reserve(size);
  ByteWriter out(bytes);
  view.encode(out);
  for (const Bytes& mutation : mutations) out.sized(mutation);
  return bytes;
}

Task<Status> ReplicaService::bring(Rpc& rpc, NodeId to, const RequestView& view, BytesView mutation, Instant deadline,
                                   RpcPriority priority) {
  Bytes request = encode_write(view, {});
  ByteWriter(request).sized(mutation);
  auto written = co_await rpc.call(to, rpc_method::write_repair, std::move(request), deadline, priority);
  co_return written ? Status() : Status(fail(std::move(written).error()));
}

Bytes ReplicaService::encode_read(const RequestView& view, const ReadCommand& command, bool digest_only) {
  Bytes bytes;
  ByteWriter out(bytes);
  view.encode(out);
  out.u8(digest_only ? 1 : 0);
  out.raw(command.encode());
  return bytes;
}

Bytes fence_key() { return table_prefix(facts_table) + "fence"; }

Status ReplicaService::start() {
  TRY(const auto stored, replica_.get(fence_key()));
  if (!stored) return {};
  ByteReader in(*stored);
  fence_ = std::max(fence_, in.u64_le());
  return in.failed() ? Status(fail(ErrorCode::corrupt, "the stored fence is malformed")) : Status();
}

Task<Status> ReplicaService::fence() {
  if (fence_ == unknown_fence)
    co_return fail(ErrorCode::unavailable, "node {} has not recovered its metadata index yet", self_);
  const uint64_t index = metadata_.applied_index();
  if (fence_ < index) co_return co_await store_fence(index);
  co_return Status{};
}

Task<Status> ReplicaService::renew_fence() {
  const uint64_t index = metadata_.applied_index();
  CO_TRY_STATUS(co_await store_fence(index));
  fence_ = index;
  fence_renewed_.wake_all();
  co_return Status{};
}

Task<Status> ReplicaService::store_fence(uint64_t index) {
  Bytes value;
  ByteWriter(value).u64_le(index);
  CO_TRY_STATUS(co_await replica_.write_own({{.key = fence_key(), .value = std::move(value)}}));
  fence_ = std::max(fence_, index);
  co_return Status{};
}

Status ReplicaService::check(const RequestView& view, bool (Shard::*serves)(NodeId) const) const {
  if (defects_.has(defect::accept_wrong_epoch)) return {};
  for (const auto& [id, epoch] : view.shards) {
    const Shard* shard = cluster_.shard(id);
    const bool serving = shard != nullptr && (defects_.has(defect::keep_epoch) || (shard->*serves)(self_));
    if (!serving || shard->epoch != epoch)
      return fail(ErrorCode::wrong_epoch, "shard {} is not at epoch {} on node {}", id, epoch, self_);
  }
  return {};
}

bool ReplicaService::knows(const RequestView& view) const {
  if (defects_.has(defect::accept_wrong_epoch)) return true;
  return metadata_.applied_index() >= std::max(view.metadata_index, fence_) &&
         std::ranges::all_of(view.shards,
                             [this](const auto& shard) { return cluster_.has_reached(shard.first, shard.second); });
}

/// What is needed is looked up again whenever it may have changed.
Task<Status> ReplicaService::know(const RequestView& view, Instant deadline) {
  while (!knows(view)) {
    if (fence_ == unknown_fence)
      co_await fence_renewed_.wait();
    else
      CO_TRY_STATUS(co_await metadata_.applied(metadata_.applied_index() + 1, deadline));
  }
  co_return Status{};
}

Task<Status> ReplicaService::admit(const RequestView& view, Instant deadline) {
  if (!knows(view)) CO_TRY_STATUS(co_await with_deadline(deadline, know(view, deadline)));
  co_return check(view, &Shard::answers);
}

Task<Status> ReplicaService::write(const RequestView& view, Bytes mutation, Instant deadline) {
  if (knows(view) && mutation.size() < Mutation::large_bytes) return write_known(view, std::move(mutation));
  return write_later(view, std::move(mutation), deadline);
}

Task<Status> ReplicaService::write_later(const RequestView& view, Bytes mutation, Instant deadline) {
  std::optional<Replica::RoomTicket> ticket;
  const auto wait = [&]() -> Task<Status> {
    CO_TRY_STATUS(co_await know(view, deadline));
    if (mutation.size() < Mutation::large_bytes) co_return Status();
    // A few such mutations fill the replica's room, which says nothing about overload. So they wait for it.
    co_await ticket.emplace(replica_).wait(mutation.size());
    co_return Status();
  };
  CO_TRY_STATUS(co_await with_deadline(deadline, wait()));
  ticket.reset();
  co_return co_await write_known(view, std::move(mutation));
}

// No coroutine, as most writes come this way: it would only wait for the replica.
Task<Status> ReplicaService::write_known(const RequestView& view, Bytes mutation) {
  if (Status checked = check(view, &Shard::holds); !checked) return finished(std::move(checked));
  const uint32_t table = MutationView::table_of(mutation);
  const Keyspace* keyspace = schema_.keyspace_of(table);
  if (keyspace == nullptr) return finished(Status(fail(ErrorCode::not_found, "the table was dropped")));
  load_.add(table, MutationView::token_of(mutation), RingLoad::work_of_write(mutation.size()));
  if (!keyspace->views.empty()) return store(view, {std::move(mutation)}, durability_of(*keyspace));
  return replica_.write(std::move(mutation), durability_of(*keyspace));
}

Task<Status> ReplicaService::store(const RequestView& view, std::vector<Bytes> mutations, Durability durability) {
  uint32_t checked = 0;  // no table has this number
  for (const Bytes& mutation : mutations) {
    const uint32_t number = MutationView::table_of(mutation);
    const TablePtr table = std::exchange(checked, number) == number ? nullptr : schema_.table(number);
    if (table != nullptr && !table->views.empty()) return view_writer_(view, std::move(mutations));
  }
  return replica_.write_many(std::move(mutations), durability);
}

/// Errors: not_found (a table is gone).
Result<Durability> ReplicaService::strictest_durability(const std::vector<Bytes>& mutations) const {
  uint32_t checked = 0;  // no table has this number
  Durability durability = Durability::relaxed;
  for (const Bytes& mutation : mutations) {
    const uint32_t table = MutationView::table_of(mutation);
    if (table == checked) continue;
    const Keyspace* keyspace = schema_.keyspace_of(owning_table(table));
    if (keyspace == nullptr) return fail(ErrorCode::not_found, "the table was dropped");
    if (keyspace->durable_writes) durability = Durability::synced;
    checked = table;
  }
  return durability;
}

Task<Status> ReplicaService::write_batch(const RequestView& view, std::vector<Bytes> mutations, Instant deadline) {
  if (!knows(view)) CO_TRY_STATUS(co_await with_deadline(deadline, know(view, deadline)));
  CO_TRY_STATUS(check(view, &Shard::holds));
  CO_TRY(const Durability durability, strictest_durability(mutations));
  for (const Bytes& mutation : mutations)
    load_.add(MutationView::table_of(mutation), MutationView::token_of(mutation),
              RingLoad::work_of_write(mutation.size()));
  co_return co_await store(view, std::move(mutations), durability);
}

Task<Status> ReplicaService::write_repair(const RequestView& view, std::vector<Bytes> mutations, Instant deadline) {
  if (!knows(view)) CO_TRY_STATUS(co_await with_deadline(deadline, know(view, deadline)));
  CO_TRY_STATUS(check(view, &Shard::holds));
  CO_TRY(const Durability durability, strictest_durability(mutations));
  if (!purge_points_.empty()) CO_TRY_STATUS(leave_out_purged(view, mutations));
  co_return co_await store(view, std::move(mutations), durability);
}

/// Otherwise replicas that forget at different moments would go on to remind one another.
Status ReplicaService::leave_out_purged(const RequestView& view, std::vector<Bytes>& mutations) const {
  if (view.shards.size() != 1) return {};
  const auto [shard, epoch] = view.shards.front();
  std::vector<Bytes> left;
  left.reserve(mutations.size());
  for (Bytes& mutation : mutations) {
    const int64_t until_s = purge_points_.until_s(shard, epoch, MutationView::table_of(mutation));
    if (until_s == purge_nothing) {
      left.push_back(std::move(mutation));
      continue;
    }
    TRY(std::optional<Bytes> kept, purge_mutation(std::move(mutation), until_s));
    if (kept) left.push_back(std::move(*kept));
  }
  mutations = std::move(left);
  return {};
}

Status ReplicaService::check_readable(const ReadCommand& command) const {
  if (metadata_.applied_index() < fence_)
    return fail(ErrorCode::unavailable, "node {} has not caught up with the metadata since its restart", self_);
  if (rebuilding_) return fail(ErrorCode::unavailable, "node {} is being rebuilt", self_);
  if (schema_.keyspace_of(command.table) == nullptr) return fail(ErrorCode::not_found, "the table was dropped");
  return {};
}

void ReplicaService::count(const ReplicaRead& reading) {
  const uint32_t work = RingLoad::work_of_read(reading.steps(), reading.bytes());
  const ReadCommand& command = reading.command();
  if (command.single) return load_.add(command.table, command.token, work);
  const auto [first, last] = reading.tokens();
  load_.add_between(command.table, first, last, work);
}

Result<bool> ReplicaService::begin_read(ReplicaRead& reading) {
  TRY_STATUS(check_readable(reading.command()));
  const Result<bool> done = reading.begin();
  if (done && *done) count(reading);
  return done;
}

Task<Result<bool>> ReplicaService::finish_read(ReplicaRead& reading, const RequestView& view, Instant deadline) {
  Executor& executor = co_await current_executor();
  while (true) {
    co_await long_turn();
    if (executor.now() >= deadline) co_return fail(ErrorCode::timeout, "the deadline passed");
    CO_TRY_STATUS(check(view, &Shard::answers));
    CO_TRY_STATUS(check_readable(reading.command()));
    CO_TRY(const bool done, reading.go_on());
    if (!done) continue;
    count(reading);
    co_return true;
  }
}

Task<Result<Bytes>> ReplicaService::read(const RequestView& view, const ReadCommand& command, bool digest_only,
                                         Instant deadline) {
  if (!knows(view)) CO_TRY_STATUS(co_await with_deadline(deadline, know(view, deadline)));
  CO_TRY_STATUS(check(view, &Shard::answers));
  ReplicaRead reading(replica_, command);
  CO_TRY(const bool done, begin_read(reading));
  if (!done) CO_TRY_STATUS(co_await finish_read(reading, view, deadline));
  Bytes encoded = std::move(reading).take();
  if (!digest_only) co_return encoded;
  Bytes digest;
  ByteWriter(digest).u64_le(digest_of(encoded));
  co_return digest;
}

Task<Result<Bytes>> ReplicaService::serve_write(RpcRequest request) {
  ByteReader in(request.payload);
  CO_TRY(const RequestView view, RequestView::decode(in));
  if (in.rest().size() > Mutation::max_bytes)
    co_return fail(ErrorCode::too_large, "a mutation of {} bytes", in.rest().size());
  if (in.remaining() >= Mutation::large_bytes) [[unlikely]]
    co_await long_turn();
  CO_TRY_STATUS(MutationView::decode(in.rest()));
  request.payload.erase(0, request.payload.size() - in.remaining());
  CO_TRY_STATUS(co_await write(view, std::move(request.payload), request.deadline));
  co_return Bytes{};
}

Task<Result<Bytes>> ReplicaService::serve_mutations(RpcRequest request, bool of_client) {
  ByteReader in(request.payload);
  CO_TRY(const RequestView view, RequestView::decode(in));
  if (in.remaining() > max_bytes_at_once) co_return fail(ErrorCode::too_large, "{} bytes of mutations", in.remaining());
  std::vector<Bytes> mutations;
  while (!in.at_end()) {
    const BytesView mutation = in.sized();
    if (mutation.size() > Mutation::max_bytes)
      co_return fail(ErrorCode::too_large, "a mutation of {} bytes", mutation.size());
    CO_TRY(const MutationView checked, MutationView::decode(mutation));
    mutations.emplace_back(mutation);
  }
  if (in.failed()) co_return fail(ErrorCode::corrupt, "a write between replicas is malformed");
  CO_TRY_STATUS(co_await (of_client ? write_batch(view, std::move(mutations), request.deadline)
                                    : write_repair(view, std::move(mutations), request.deadline)));
  co_return Bytes{};
}

Task<Result<Bytes>> ReplicaService::serve_read(RpcRequest request) {
  ByteReader in(request.payload);
  CO_TRY(const RequestView view, RequestView::decode(in));
  const bool digest_only = in.u8() != 0;
  CO_TRY(ReadCommand command, ReadCommand::decode(in));
  if (!in.at_end()) co_return fail(ErrorCode::corrupt, "a read request is malformed");
  if (const TablePtr table = schema_.table(command.table)) command.dropped_columns = table->dropped_ids;
  co_return co_await read(view, command, digest_only, request.deadline);
}

}  // namespace asterism::tables
