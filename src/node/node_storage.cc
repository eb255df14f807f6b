// How a node opens its log and its store, and what it does when a disk fails.
#include "node/node_parts.h"

#include <algorithm>

#include "datastore/descriptor.h"
#include "runtime/io.h"

namespace asterism {

using datastore::store_folder;

constexpr const char* damaged_log_mark = "log-damaged";  // the log, not set aside yet
constexpr Duration room_poll = 500ms;

Task<Status> Node::Parts::set_aside(const char* folder, const Error& why) {
  CO_TRY_STATUS(co_await set_mark(ports.disk, rebuilding_mark));
  CO_TRY(const std::string to, co_await KeyValueStore::quarantine(ports.disk, folder));
  log.error("{} is damaged ({}); it is kept in {} and its content comes from the other replicas", folder, why.message,
            to);
  co_return Status{};
}

/// Sets aside what is marked as damaged. Files move one by one, so a crash in between must find the mark again: half a
/// log may look like a whole one.
Task<Status> Node::Parts::set_aside_marked(const Error& why) {
  CO_TRY(const bool log_damaged, co_await has_mark(ports.disk, damaged_log_mark));
  CO_TRY(const bool store_damaged, co_await has_mark(ports.disk, damaged_mark));
  if (!log_damaged && !store_damaged) co_return Status{};
  // Positions of a new log begin anew, so the store that counts in the old ones goes as well.
  CO_TRY_STATUS(co_await set_aside(store_folder, why));
  hole_accepted = true;
  if (log_damaged) {
    log_lost = true;
    CO_TRY_STATUS(co_await set_mark(ports.disk, recovering_mark));
    CO_TRY_STATUS(co_await set_aside(Member::wal_folder, why));
    CO_TRY_STATUS(co_await clear_mark(ports.disk, damaged_log_mark));
  }
  if (store_damaged) CO_TRY_STATUS(co_await clear_mark(ports.disk, damaged_mark));
  co_return Status{};
}

Task<Status> Node::Parts::open_storage() {
  for (const char* folder : {store_folder, Member::wal_folder})
    CO_TRY_STATUS(co_await make_directory(ports.disk, folder));
  CO_TRY_STATUS(co_await sync_directory(ports.disk, ""));
  // At most the log and the store are set aside, one after the other.
  Error why{ErrorCode::corrupt, "an earlier start or a read found damage"};
  for (int attempt = 0;; ++attempt) {
    bool retry = false;
    CO_TRY_STATUS(co_await set_aside_marked(why));
    Status opened = co_await open_once(retry);
    if (!opened) why = opened.error();
    if (opened || !retry || attempt == 3) co_return opened;
  }
}

MemberOptions Node::Parts::member_options() const {
  MemberOptions options{.self = config.id,
                        .cluster_name = config.cluster_name,
                        .tokens_per_node = tuning.tokens_per_node,
                        .supported_level = supported_level(),
                        .defects = tuning.defects,
                        .log = log};
  options.raft.tick = tuning.raft_tick;
  options.raft.snapshot_after_bytes = tuning.snapshot_after_bytes;
  options.raft.record_bytes = tuning.defects.has(defect::uncut_records) ? SIZE_MAX : tuning.wal_record_bytes / 8;
  options.raft.referenced_bytes_min = tuning.referenced_bytes_min;
  options.raft.recovering = log_lost;
  options.wal.segment_bytes = tuning.wal_segment_bytes;
  options.wal.max_record_bytes = tuning.wal_record_bytes;
  options.wal.max_pending_bytes = tuning.pending_bytes;
  options.state.memtable_bytes = options.state.block_cache_bytes = tuning.state_bytes;
  options.state.background_compaction = tuning.background_compaction;
  return options;
}

void Node::Parts::close_storage() {
  member.reset();
  replica.reset();
  store.reset();
}

Task<Status> Node::Parts::open_once(bool& retry) {
  KeyValueStore::Options store_options;
  store_options.path = store_folder;
  store_options.memtable_bytes = tuning.memtable_bytes;
  store_options.block_cache_bytes = tuning.block_cache_bytes;
  store_options.background_compaction = tuning.background_compaction;
  store_options.merge = datastore::merge_function();
  store_options.supersedes = datastore::version_supersedes;
  auto opened = co_await KeyValueStore::open(ports.disk, store_options);
  if (!opened) {
    retry = opened.error().code == ErrorCode::corrupt;
    if (retry) CO_TRY_STATUS(co_await set_mark(ports.disk, damaged_mark));
    co_return fail(opened.error());
  }
  store = std::move(*opened);

  datastore::ReplicaOptions replica_options;
  replica_options.defects = tuning.defects;
  replica_options.row_cache_bytes = tuning.row_cache_bytes;
  replica_options.slice_cache_bytes = tuning.slice_cache_bytes;
  replica_options.caches_bytes = tuning.caches_bytes;
  replica_options.max_pending_bytes = tuning.pending_bytes;
  replica_options.lost_rows = hole_accepted;
  replica = std::make_unique<datastore::Replica>(replica_options, ports.executor, *store, log.child("replica"));

  Network& network = isolation ? *isolation : ports.network;
  member = std::make_unique<Member>(MemberPorts{ports.executor, ports.clock, ports.random, network, ports.disk},
                                    member_options());
  const auto replay_rows = [this](const Record& record) { return replica->replay(record); };
  const Status log_opened = co_await member->open({{datastore::replica_owner, replay_rows}});
  if (!log_opened) {
    retry = log_opened.error().code == ErrorCode::corrupt;
    if (retry) {
      close_storage();
      CO_TRY_STATUS(co_await set_mark(ports.disk, damaged_log_mark));
    }
    co_return fail(log_opened.error());
  }

  if (!hole_accepted && store->flushed_position() < replica->required_position()) {
    const Error hole{ErrorCode::corrupt, "the store is older than its last flush"};
    close_storage();
    retry = true;
    CO_TRY_STATUS(co_await set_mark(ports.disk, damaged_mark));
    hole_accepted = true;
    co_return fail(hole);
  }
  co_return co_await replica->start(member->wal());
}

std::optional<Error> Node::Parts::find_failure() const {
  if (auto found = member->failure()) return found;
  return store->damage() ? store->damage() : replica->failure();
}

Task<void> Node::Parts::watch_for_failure() {
  constexpr Duration look_every = 100ms;
  while (!(failure = find_failure())) {
    const Instant due = ports.executor.now() + look_every;
    co_await sleep_for(look_every);
    loop_lag.record(ports.executor.now() - due);
  }
  if (failure->code == ErrorCode::no_space) co_await wait_for_room();
  // The next start must not come upon the same file again.
  if (failure->code == ErrorCode::corrupt && !member->wal().failure())
    co_await set_mark(ports.disk, member->state().failure() ? Member::damaged_state_mark : damaged_mark);
  failed.set();
}

/// Log and store stay as they are, so what was acknowledged can be read, and are opened again when that can succeed: it
/// copies a segment of the log, begins another and flushes what was replayed.
Task<void> Node::Parts::wait_for_room() {
  const uint64_t needed = 2 * (tuning.wal_segment_bytes + 2 * tuning.memtable_bytes);
  full = true;
  log.error("the disk is full: reads go on, writes are refused until {} MiB are free", (needed + (1 << 20) - 1) >> 20);
  while (true) {
    const auto free = co_await free_space(ports.disk);
    if (!free || *free >= needed) break;
    co_await sleep_for(room_poll);
  }
  log.info("the disk has room again");
}

}  // namespace asterism
