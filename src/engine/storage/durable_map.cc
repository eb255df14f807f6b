#include "engine/storage/durable_map.h"

#include "engine/runtime/io.h"
#include "engine/storage/write_ahead_log.h"

namespace asterism {
namespace {

constexpr ShardId map_owner{1};
constexpr uint8_t changes_kind = 1;
constexpr uint64_t pending_bytes_max = 2 * DurableMap::burst_bytes;
constexpr uint64_t segment_bytes = 8 << 20;

/// With its parents, durably: the log looks after names in its own folder only.
Task<Status> make_path(Disk& disk, const std::string& path) {
  CO_TRY_STATUS(co_await make_directory(disk, path));
  CO_TRY_STATUS(co_await sync_directory(disk, ""));
  for (size_t end = path.find('/'); end != std::string::npos; end = path.find('/', end + 1)) {
    CO_TRY_STATUS(co_await sync_directory(disk, path.substr(0, end)));
  }
  co_return Status{};
}

}  // namespace

DurableMap::DurableMap(Executor& executor) : tasks_(executor) {}

DurableMap::~DurableMap() = default;

Task<Status> DurableMap::room() { return log_->room(burst_bytes); }

Task<Result<std::unique_ptr<DurableMap>>> DurableMap::open(Disk& disk, Executor& executor, Options options) {
  std::unique_ptr<DurableMap> map(new DurableMap(executor));
  CO_TRY_STATUS(co_await make_path(disk, options.directory + "/log"));
  KeyValueStore::Options store;
  store.path = options.directory + "/store";
  store.memtable_bytes = store.block_cache_bytes = options.memory_bytes;
  store.background_compaction = options.background_compaction;
  store.refuses = false;  // the log bounds what is on its way
  CO_TRY(map->store_, co_await KeyValueStore::open(disk, std::move(store)));
  WriteAheadLog::Options log;
  log.directory = options.directory + "/log";
  log.new_log_id = options.new_log_id;
  log.segment_bytes = segment_bytes;
  log.max_pending_bytes = pending_bytes_max;
  CO_TRY(map->log_, co_await WriteAheadLog::open(disk, executor, std::move(log),
                                                 [&](const Record& record) { return map->replay(record); }));
  map->latest_ = map->store_->applied_position();
  co_return std::move(map);
}

Status DurableMap::replay(const Record& record) {
  return record.position <= store_->applied_position() ? Status{} : put(record.payload, record.position);
}

/// Each change is its key and whether it has a value, which then follows.
Status DurableMap::apply(std::span<const Change> changes) {
  Bytes record;
  ByteWriter out(record);
  for (const Change& change : changes) {
    out.sized(change.key);
    out.u8(change.value ? 1 : 0);
    if (change.value) out.sized(*change.value);
  }
  TRY(latest_, log_->append(map_owner, changes_kind, record, Durability::relaxed));
  TRY_STATUS(put(record, latest_));
  if (store_->should_flush() && !std::exchange(flushing_, true)) tasks_.spawn(flush());
  return {};
}

Status DurableMap::put(BytesView changes, Position position) {
  KeyValueStore::Batch batch;
  ByteReader in(changes);
  while (!in.at_end()) {
    const BytesView key = in.sized();
    if (in.u8() != 0) {
      batch.put(key, in.sized());
    } else {
      batch.remove(key);
    }
  }
  if (in.failed()) return fail(ErrorCode::corrupt, "a record of the log is malformed");
  return store_->apply(batch, position);
}

Status DurableMap::scan(BytesView from, BytesView to, const Visit& visit) const {
  auto at = store_->iterate({Bytes(from), Bytes(to)});
  for (at.seek_first(); at.valid(); at.next()) {
    if (!visit(at.key(), at.value())) return {};
  }
  return at.status();
}

Task<Status> DurableMap::durable() {
  if (latest_ < log_->durable_end()) co_return Status{};
  co_return co_await log_->durable(latest_);
}

/// Where it fails, the log keeps what the store has not.
Task<void> DurableMap::flush() {
  if (co_await store_->flush()) log_->release(map_owner, Position{store_->flushed_position().value + 1});
  if (store_->should_compact()) (void)co_await store_->compact();
  flushing_ = false;
}

}  // namespace asterism
