#include "services/tables/view/writer.h"

#include "engine/runtime/run_to_end.h"
#include "services/tables/defects.h"

namespace asterism::tables {

constexpr size_t view_rows_in_turn = 128, view_bytes_in_turn = 1 << 20;
constexpr uint64_t base_writes_max = 8192;
/// Rows on their way to views. They share the coordinator's permits with clients.
constexpr uint64_t view_rows_in_flight = 2048;
constexpr Duration view_write_limit = 2s;

ViewWriter::ViewWriter(Member& member, const Schema& schema, ReplicaService& service, Replica& replica,
                       Coordinator& coordinator)
    : defects_(member.options.defects),
      executor_(member.ports.executor),
      schema_(schema),
      service_(service),
      replica_(replica),
      coordinator_(coordinator),
      writes_(base_writes_max),
      publishing_(view_rows_in_flight),
      tasks_(member.ports.executor) {
  service.set_view_writer([this](const RequestView& view, std::vector<Bytes> mutations) {
    return run_to_end(tasks_, write(view, std::move(mutations)));
  });
}

/// The base table comes first. A view must never get what a crash can take from the base table: its deletion of the old
/// key could not be undone.
Task<Status> ViewWriter::write(RequestView view, std::vector<Bytes> mutations) {
  const auto permit = writes_.try_acquire();
  if (!permit) co_return fail(ErrorCode::overloaded, "too many writes wait for their views");
  Changes changes;
  for (const Bytes& mutation : mutations) CO_TRY_STATUS(co_await look_before(mutation, changes));
  CO_TRY_STATUS(service_.check(view, &Shard::holds));
  CO_TRY_STATUS(co_await replica_.write_many(std::move(mutations), Durability::synced));

  CO_TRY_STATUS(co_await publish_rows(changes.rows));
  for (DeletedRows& range : changes.ranges) CO_TRY_STATUS(co_await publish_deletions(std::move(range)));
  co_return Status();
}

Task<Status> ViewWriter::look_before(BytesView mutation, Changes& changes) {
  CO_TRY(const MutationView parts, MutationView::split(mutation));
  const Bytes prefix = partition_prefix(parts.table, parts.token, parts.partition_key);
  for (const MutationView::Change& change : parts.changes) {
    if (change.place == Place::head) CO_TRY_STATUS(note_deletion(parts, change.value, changes));
    if (change.place != Place::row) continue;
    RowKey key{.token = parts.token, .partition = Bytes(parts.partition_key), .clustering = Bytes(change.clustering)};
    const InUse<Published>::Handle published = published_.use(prefix + key.clustering);
    if (!*published) {
      CO_TRY(*published, stored_row(parts.table, key));
    }
    changes.rows.push_back({.table = parts.table, .key = std::move(key), .published = published});
    if (changes.rows.size() % view_rows_in_turn == 0) co_await long_turn();
  }
  co_return Status();
}

Status ViewWriter::note_deletion(const MutationView& mutation, BytesView head, Changes& changes) {
  DeletedRows deleted;
  TRY(const PartitionTop top,
      replica_.top_of(partition_prefix(mutation.table, mutation.token, mutation.partition_key)));
  if (!top.head.empty()) {
    TRY(deleted.head_before, decode_head(top.head));
  }
  TRY(const PartitionHead deletions, decode_head(head));
  deleted.read.table = mutation.table;
  deleted.read.token = mutation.token;
  deleted.read.partition_key = mutation.partition_key;
  deleted.read.row_limit = view_rows_in_turn;
  // Each repair of a row repeats the deletions of its partition.
  for (const RangeDeletion& range : deletions.ranges)
    if (!std::ranges::binary_search(deleted.head_before.ranges, range))
      deleted.read.slices.push_back({range.from, range.to});
  if (deletions.deletion > deleted.head_before.deletion) deleted.read.slices = {Slice()};
  if (!deleted.read.slices.empty()) changes.ranges.push_back(std::move(deleted));
  return {};
}

Result<Bytes> ViewWriter::stored_row(uint32_t table, const RowKey& key) {
  const Bytes prefix = partition_prefix(table, key.token, key.partition);
  TRY(const PartitionTop top, replica_.top_of(prefix));
  TRY(const PartitionHead head, top.head.empty() ? PartitionHead() : decode_head(top.head));
  TRY(const BytesView stored,
      key.clustering.empty() ? top.only_row : replica_.row_at(prefix + static_cast<char>(Place::row) + key.clustering));
  TRY(const Row row, with_deletions(head, key.clustering, stored));
  Bytes encoded;
  encode_row(row, encoded);
  return encoded;
}

/// Returns the bytes that it has added.
size_t ViewWriter::add_changes(uint32_t table, const RowKey& key, const Row& before, const Row& after,
                               std::vector<TableMutation>& out) const {
  size_t bytes = 0;
  for (const Projection& projection : projections_of(schema_, table, executor_.clock().wall_now().us / 1'000'000)) {
    for (Mutation& mutation : projection.changes(key, before, after)) {
      bytes += mutation.encoded().size();
      out.push_back({.table = projection.view(), .mutation = std::move(mutation)});
    }
  }
  return bytes;
}

Task<Status> ViewWriter::publish_rows(const std::deque<ChangedRow>& rows) {
  std::vector<TableMutation> mutations;
  size_t bytes = 0;
  for (const ChangedRow& row : rows) {
    CO_TRY(Bytes stored, stored_row(row.table, row.key));
    Row before, after;
    CO_TRY_STATUS(decode_row(row.published->value(), before));
    CO_TRY_STATUS(decode_row(stored, after));
    if (defects_.has(defect::view_keeps_old_key)) before = Row();
    bytes += add_changes(row.table, row.key, before, after, mutations);
    *row.published = std::move(stored);
    if (mutations.size() < view_rows_in_flight / 2 && bytes < view_bytes_in_turn) continue;
    co_await publish(std::exchange(mutations, {}));
    bytes = 0;
  }
  co_await publish(std::move(mutations));
  co_return Status();
}

/// The rows of a deleted range stay in the store until they are purged, so they can be read afterwards.
Task<Status> ViewWriter::publish_deletions(DeletedRows deleted) {
  while (true) {
    ReplicaRead reading(replica_, deleted.read, {.bytes = view_bytes_in_turn, .steps = 4 * view_rows_in_turn});
    CO_TRY_STATUS(reading.run_through());
    CO_TRY(const ReadResult page, ReadResult::decode(std::move(reading).take()));
    std::vector<TableMutation> mutations;
    for (const ReadResult::Partition& partition : page.partitions) {
      CO_TRY(const PartitionHead head, head_of(partition));
      for (const auto& [clustering, stored] : partition.rows) {
        CO_TRY(const Row before, with_deletions(deleted.head_before, clustering, stored));
        if (!before.is_live(INT64_MIN)) continue;
        CO_TRY(const Row after, with_deletions(head, clustering, stored));
        add_changes(deleted.read.table, {partition.token, partition.key, clustering}, before, after, mutations);
      }
    }
    co_await publish(std::move(mutations));
    if (page.complete) co_return Status();
    deleted.read = resume(std::move(deleted.read), page.next);
    co_await long_turn();
  }
}

Task<bool> ViewWriter::publish(std::vector<TableMutation> mutations) {
  counters_.rows += mutations.size();
  // No attempt can write these.
  counters_.failures += std::erase_if(
      mutations, [](const TableMutation& each) { return each.mutation.encoded().size() > Mutation::max_bytes; });
  const Semaphore::Permit permit = co_await publishing_.acquire(std::min(mutations.size(), view_rows_in_flight));
  for (const Consistency level : {Consistency::local_quorum, Consistency::any})
    if (co_await coordinator_.write_batch(mutations, false, level, executor_.now() + view_write_limit)) co_return true;
  ++counters_.failures;
  co_return false;
}

}  // namespace asterism::tables
