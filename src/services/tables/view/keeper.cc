#include "services/tables/view/keeper.h"

#include "services/tables/defects.h"

namespace asterism::tables {

constexpr ReplicaRead::Bounds view_page_bounds{.bytes = 1 << 20, .steps = 1024};
constexpr Duration view_read_limit = 5s, view_retry_pause = 1s, view_rest_max = 10s;
constexpr int view_rests_per_work = 20;
/// Writes that other nodes alone took can have spoiled a view too.
constexpr int periods_without_writes = 144;

/// Its value is the storage key at which the build goes on; empty when it has ended.
static Bytes view_build_key(uint32_t view) {
  Bytes key = table_prefix(facts_table) + "view ";
  ByteWriter(key).u32_be(view);
  return key;
}

bool is_view_built(const Replica& replica, uint32_t view) {
  return replica.get(view_build_key(view)).value_or(std::nullopt) == Bytes();
}

ViewKeeper::ViewKeeper(Duration period, Member& member, const Schema& schema, Replica& replica,
                       Coordinator& coordinator, ViewWriter& writer)
    : period_(period),
      member_(member),
      executor_(member.ports.executor),
      schema_(schema),
      replica_(replica),
      coordinator_(coordinator),
      writer_(writer),
      log_(member.options.log.child("views")),
      tasks_(member.ports.executor) {}

void ViewKeeper::start() {
  tasks_.spawn(build_all());
  tasks_.spawn(compare_all());
}

std::vector<uint32_t> ViewKeeper::view_numbers() const {
  std::vector<uint32_t> numbers;
  for (const auto& [keyspace_name, keyspace] : schema_.keyspaces())
    for (const auto& [name, view] : keyspace.views) numbers.push_back(view->number);
  return numbers;
}

/// None if the view was dropped or truncated.
std::optional<Projection> ViewKeeper::projection_of(uint32_t view) const {
  const TablePtr table = schema_.table(view);
  if (table == nullptr) return std::nullopt;
  Projection projection(schema_.table(table->keyspace, table->base), table);
  projection.now_s = executor_.clock().wall_now().us / 1'000'000;
  return projection;
}

Result<ViewKeeper::Page> ViewKeeper::read_page(const Table& table, const Bytes& from, Shards shards) {
  ReadCommand command;
  command.table = table.number;
  command.single = false;
  command.from = std::max(from, token_key(table.number, INT64_MIN));
  command.to = after_prefix(command.from.substr(0, sizeof table.number));
  ReplicaRead reading(replica_, command, view_page_bounds);
  TRY_STATUS(reading.run_through());
  Page page;
  TRY(page.result, ReadResult::decode(std::move(reading).take()));
  const NodeId self = member_.options.self;
  for (const ReadResult::Partition& partition : page.result.partitions) {
    const Shard* shard = member_.cluster.find(table.keyspace, partition.token);
    if (shard == nullptr || !shard->holds(self)) continue;
    if (shards == Shards::looked_after && (shard->replicas.empty() || shard->replicas.front() != self)) continue;
    TRY(const PartitionHead head, head_of(partition));
    for (const auto& [clustering, stored] : partition.rows) {
      TRY(Row row, with_deletions(head, clustering, stored));
      page.rows.push_back({.key = {partition.token, partition.key, clustering}, .row = std::move(row)});
    }
  }
  return page;
}

Task<void> ViewKeeper::build_all() {
  co_await member_.metadata.know_past();
  bool was_failing = false;
  while (true) {
    const uint64_t version = schema_.version_index();
    Status built;
    for (uint32_t view : view_numbers())
      if (Status one = co_await build(view); !one) built = std::move(one);
    if (!built && !was_failing) log_.warning("the build of a view waits: {}", built.error().to_string());
    was_failing = !built;
    if (!built) co_await sleep_for(view_retry_pause);
    while (built && schema_.version_index() == version) co_await member_.news.wait();
  }
}

/// Every replica sends its rows, because none need have all that were acknowledged.
Task<Status> ViewKeeper::build(uint32_t view) {
  CO_TRY(std::optional<Bytes> next, replica_.get(view_build_key(view)));
  // Writes from before the view may still wait for the disk.
  if (!next) CO_TRY_STATUS(co_await replica_.sync());
  while (next != Bytes()) {
    const Instant began = executor_.now();
    const std::optional<Projection> projection = projection_of(view);
    if (!projection) break;
    CO_TRY(const Page page, read_page(*projection->base(), next.value_or(Bytes()), Shards::held));
    std::vector<TableMutation> mutations;
    for (const auto& [key, row] : page.rows)
      for (Mutation& mutation : projection->changes(key, Row(), row))
        mutations.push_back({.table = projection->view(), .mutation = std::move(mutation)});
    if (!co_await writer_.publish(std::move(mutations)))
      co_return fail(ErrorCode::unavailable, "the view takes no writes");
    next = page.result.complete ? Bytes() : page.result.next;
    CO_TRY_STATUS(co_await replica_.write_own({{.key = view_build_key(view), .value = next}}));
    if (!page.result.complete) co_await sleep_for(std::min(executor_.now() - began, view_retry_pause));
  }
  co_return Status();
}

Task<void> ViewKeeper::compare_all() {
  co_await member_.metadata.know_past();
  std::optional<uint64_t> compared_writes;
  std::map<uint32_t, Progress> interrupted;  // by view
  for (int period = 0;; period = (period + 1) % periods_without_writes) {
    while (view_numbers().empty()) co_await member_.news.wait();
    // The first one comes early: this node may have crashed between a write and its views.
    co_await sleep_for(compared_writes ? period_ : period_ / 10);
    const uint64_t writes = replica_.counters().writes;
    if (compared_writes == writes && period != 0) continue;
    compared_writes = writes;
    std::map<uint32_t, Progress> resumed = std::exchange(interrupted, {});
    // What a resumed comparison has passed may have been written since.
    if (!resumed.empty()) compared_writes.reset();
    for (uint32_t view : view_numbers()) {
      Progress& progress = resumed[view];
      const Status compared = co_await compare(view, progress);
      if (compared) continue;
      log_.debug("a view is compared later: {}", compared.error().to_string());
      if (progress != Progress()) interrupted[view] = std::move(progress);
      compared_writes.reset();
    }
  }
}

Task<Status> ViewKeeper::compare(uint32_t view, Progress& progress) {
  if (!is_view_built(replica_, view)) co_return fail(ErrorCode::unavailable, "the view is being built");
  auto& [from_base, next] = progress;
  // A projection that is made with the page knows all columns of the page.
  while (const std::optional<Projection> projection = projection_of(view)) {
    const Instant began = executor_.now();
    CO_TRY(const Page page,
           read_page(from_base ? *projection->base() : *projection->view(), next, Shards::looked_after));
    for (const StoredRow& row : page.rows) {
      CO_TRY_STATUS(co_await (from_base ? add_missing(*projection, row) : delete_surplus(*projection, row)));
      co_await yield_now();
    }
    if (page.result.complete && !from_base) break;
    if (page.result.complete) {
      progress = {.from_base = false, .next = {}};
      continue;
    }
    next = page.result.next;
    co_await sleep_for(std::min(view_rests_per_work * (executor_.now() - began), view_rest_max));
  }
  co_return Status();
}

/// The row points into `storage`. While shards move, a future replica may have a write that no read shows.
Task<Result<Row>> ViewKeeper::read_everywhere(const TablePtr& table, const RowKey& key, ReadResult& storage) {
  if (member_.cluster.is_changing()) co_return fail(ErrorCode::unavailable, "shards move");
  const ReadCommand command = key.read(*table);
  const auto page = co_await coordinator_.read(table, command, Consistency::all, executor_.now() + view_read_limit);
  if (!page) co_return fail(ErrorCode::unavailable, "{}", page.error().message);
  CO_TRY(storage, ReadResult::decode(page->storage));
  if (storage.partitions.empty() || storage.partitions.front().rows.empty()) co_return Row();
  CO_TRY(const PartitionHead head, head_of(storage.partitions.front()));
  co_return with_deletions(head, key.clustering, storage.partitions.front().rows.front().row);
}

/// The encoding of what a client can see of a row.
static Bytes visible_part(Row row, int64_t now_s) {
  if (!row.is_live(now_s)) return {};
  row.deletion = {};
  row.collections.clear();
  row.has_marker &= row.marker.is_live(now_s);
  std::erase_if(row.cells, [now_s](const Cell& cell) { return !cell.is_live(now_s); });
  Bytes bytes;
  encode_row(row, bytes);
  return bytes;
}

Task<Status> ViewKeeper::add_missing(const Projection& projection, const StoredRow& of_base) {
  const std::optional<RowKey> key = projection.view_key(of_base.key, of_base.row);
  if (!key) co_return Status();
  const Row expected = projection.project(of_base.row);
  ReadResult storage;
  CO_TRY(const Row found, co_await read_everywhere(projection.view(), *key, storage));
  if (visible_part(merge_rows(found, expected), projection.now_s) == visible_part(found, projection.now_s))
    co_return Status();
  co_return co_await repair(projection.view(), *key, expected);
}

Task<Status> ViewKeeper::delete_surplus(const Projection& projection, const StoredRow& of_view) {
  if (member_.options.defects.has(defect::view_keeps_old_key)) co_return Status();
  const std::optional<RowKey> key = projection.base_key(of_view.key);
  if (!key || !of_view.row.is_live(projection.now_s)) co_return Status();
  ReadResult storage;
  CO_TRY(const Row of_base, co_await read_everywhere(projection.base(), *key, storage));
  if (of_base.empty() && !projection.base_key_is_exact()) co_return Status();
  const Row surplus = projection.surplus(of_view.key, of_view.row, *key, of_base);
  if (surplus.empty()) co_return Status();
  co_return co_await repair(projection.view(), of_view.key, surplus);
}

Task<Status> ViewKeeper::repair(const TablePtr& view, const RowKey& key, const Row& row) {
  ++repaired_rows_;
  if (co_await writer_.publish({{.table = view, .mutation = key.mutation(*view, row)}})) co_return Status();
  co_return fail(ErrorCode::unavailable, "the view takes no writes");
}

void ViewKeeper::report(MetricsPage& page) const {
  const auto building =
      std::ranges::count_if(view_numbers(), [this](uint32_t view) { return !is_view_built(replica_, view); });
  page.gauge("asterism_views_building", "Views that this replica is filling.", static_cast<double>(building));
  page.counter("asterism_view_rows_total", "Rows that this replica has sent to views.", writer_.counters().rows);
  page.counter("asterism_view_failures_total", "Writes to views that were neither stored nor hinted.",
               writer_.counters().failures);
  page.counter("asterism_view_repaired_total", "Rows in which a view differed from its base table.", repaired_rows_);
}

}  // namespace asterism::tables
