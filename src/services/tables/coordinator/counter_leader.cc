#include "services/tables/coordinator/counter_leader.h"

#include "engine/base/hash.h"
#include "engine/runtime/run_to_end.h"
#include "engine/runtime/timeout.h"
#include "services/tables/defects.h"

namespace asterism::tables {

constexpr size_t counter_rows_in_turn = 128;

static Bytes counter_id_key() { return table_prefix(facts_table) + "counter id"; }

CounterLeader::CounterLeader(Member& member, ReplicaService& service, Replica& replica)
    : member_(member), service_(service), replica_(replica), tasks_(member.ports.executor) {
  member.rpc.handle(rpc_method::increment, [this](RpcRequest call) { return serve_rpc(std::move(call)); });
}

Task<Result<Bytes>> CounterLeader::add_at(NodeId leader, const RequestView& view, const Bytes& increments,
                                          Instant deadline) {
  if (leader == member_.options.self)
    co_return co_await with_deadline(deadline, run_to_end(tasks_, add(view, increments, deadline)));
  Bytes request = ReplicaService::encode_write(view, increments);
  CO_TRY(Bytes stored, co_await member_.rpc.call(leader, rpc_method::increment, std::move(request), deadline));
  CO_TRY_STATUS(MutationView::decode(stored));
  co_return stored;
}

Task<Result<Bytes>> CounterLeader::serve_rpc(RpcRequest call) {
  ByteReader in(call.payload);
  CO_TRY(RequestView view, RequestView::decode(in));
  co_return co_await add(std::move(view), Bytes(in.rest()), call.deadline);
}

/// Must not be cancelled: its sums would be forgotten before the store has them.
Task<Result<Bytes>> CounterLeader::add(RequestView view, Bytes increments, Instant deadline) {
  CO_TRY(const MutationView decoded, MutationView::split(increments));
  if (service_.rebuilding()) co_return fail(ErrorCode::unavailable, "node {} is being rebuilt", member_.options.self);
  if (const auto& stopped = replica_.failure()) co_return fail(*stopped);
  if (!id_) CO_TRY_STATUS(co_await load_id());
  CO_TRY_STATUS(co_await service_.admit(view, deadline));

  Result<Bytes> stored = co_await add_and_store(view, decoded, deadline);
  // Another request may have continued from these sums, and stored them.
  if (!stored && added_nothing(stored.error())) stored.error().code = ErrorCode::timeout;
  co_return stored;
}

Task<Result<Bytes>> CounterLeader::add_and_store(const RequestView& view, const MutationView& increments,
                                                 Instant deadline) {
  Unstored unstored;
  Mutation sums(increments.table, increments.token, increments.partition_key);
  size_t rows = 0;
  for (const MutationView::Change& change : increments.changes) {
    if (++rows % counter_rows_in_turn == 0) co_await long_turn();
    CO_TRY_STATUS(add_to_row(increments, change, unstored, sums));
  }
  if (member_.options.defects.has(defect::counter_reads_only_store)) unstored.clear();
  CO_TRY_STATUS(co_await service_.write(view, sums.encoded(), deadline));
  co_return std::move(sums).take();
}

/// Views in `row` point into the replica's cache. Returns the deletion that applies to all of the row.
static Result<DeletionTime> read_counter_row(Replica& replica, BytesView key, Row& row) {
  TRY(const KeyParts parts, split_key(key));
  const bool is_static = parts.place == Place::static_row;
  TRY(const PartitionTop top, replica.top_of(parts.prefix));
  DeletionTime deletion;
  if (!top.head.empty()) {
    TRY(const PartitionHead head, decode_head(top.head));
    deletion = head.deletion_of(is_static ? std::nullopt : std::optional(parts.clustering));
  }
  BytesView stored = is_static ? top.static_row : top.only_row;
  if (!parts.clustering.empty()) {
    TRY(stored, replica.row_at(key));
  }
  if (!stored.empty()) TRY_STATUS(decode_row(stored, row));
  return std::max(deletion, row.deletion);
}

Status CounterLeader::add_to_row(const MutationView& increments, const MutationView::Change& change, Unstored& unstored,
                                 Mutation& out) {
  Bytes row_key = partition_prefix(increments.table, increments.token, increments.partition_key);
  row_key.push_back(static_cast<char>(change.place));
  row_key += change.clustering;
  Row stored, row;
  TRY(const DeletionTime row_deletion, read_counter_row(replica_, row_key, stored));
  TRY_STATUS(decode_row(change.value, row));
  // A table that is restored has another number, and this replica may lack the cells that it once wrote.
  Bytes path;
  ByteWriter(path).u64_be(hash_combine(*id_, increments.table));
  Bytes values(row.cells.size() * sizeof(uint64_t), '\0');
  char* value = values.data();

  for (Cell& cell : row.cells) {
    if (cell.value.size() != sizeof(uint64_t)) return fail(ErrorCode::corrupt, "an increment is malformed");
    cell.has_path = true;
    cell.path = path;
    Bytes sum_key = row_key + path;
    ByteWriter(sum_key).u32_be(cell.column);
    Sum& sum = *unstored.emplace_back(sums_.use(std::move(sum_key)));

    const auto own = std::ranges::lower_bound(stored.cells, cell, before);
    if (own != stored.cells.end() && same_place(*own, cell) && own->timestamp_us > sum.timestamp_us)
      sum = {.timestamp_us = own->timestamp_us, .value = ByteReader(own->value).u64_be()};
    DeletionTime deletion = row_deletion;
    const auto of_column = std::ranges::find(stored.collections, cell.column, &CollectionDeletion::column);
    if (of_column != stored.collections.end()) deletion = std::max(deletion, of_column->deletion);
    if (deletion.hides(sum.timestamp_us)) sum = {.timestamp_us = deletion.timestamp_us, .value = 0};

    sum.timestamp_us = std::max(cell.timestamp_us, std::min(sum.timestamp_us, INT64_MAX - 1) + 1);
    sum.value += load_big_endian<uint64_t>(cell.value.data());
    store_big_endian(value, sum.value);
    cell.timestamp_us = sum.timestamp_us;
    cell.value = BytesView(value, sizeof(uint64_t));
    value += sizeof(uint64_t);
  }
  Bytes encoded;
  encode_row(row, encoded);
  out.add(change.place, change.clustering, encoded);
  return {};
}

Task<Status> CounterLeader::load_id() {
  const Semaphore::Permit permit = co_await changing_id_.acquire();
  if (id_) co_return Status();  // another request was first
  CO_TRY(const std::optional<Bytes> stored, replica_.get(counter_id_key()));
  if (!stored) co_return co_await store_new_id();
  id_ = ByteReader(*stored).u64_le();
  co_return Status();
}

Task<Status> CounterLeader::change_id() {
  const Semaphore::Permit permit = co_await changing_id_.acquire();
  CO_TRY(const std::optional<Bytes> stored, replica_.get(counter_id_key()));
  if (!stored) co_return Status();  // the first increment makes one
  co_return co_await store_new_id();
}

Task<Status> CounterLeader::store_new_id() {
  const uint64_t id = member_.options.defects.has(defect::counter_shares_cell) ? 0 : member_.ports.random.next();
  Bytes value;
  ByteWriter(value).u64_le(id);
  CO_TRY_STATUS(co_await replica_.write_own({{.key = counter_id_key(), .value = std::move(value)}}));
  id_ = id;
  co_return Status();
}

}  // namespace asterism::tables
