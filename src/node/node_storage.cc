// How a node opens its log and its store, and what it does when a disk fails.
#include "node/node_parts.h"

#include <algorithm>
#include <charconv>

#include "engine/cluster/defects.h"
#include "engine/runtime/io.h"
#include "engine/runtime/periodic.h"
#include "node/memory_governor.h"

namespace asterism {

constexpr const char* damaged_log_mark = "log-damaged";  // the log, not set aside yet
constexpr Duration room_poll = 500ms, caller_poll = 10ms;
/// With a position in hexadecimal, up to which the log has been durable.
constexpr std::string_view log_end_mark = "log-reaches-";
constexpr Duration mark_log_end_every = 10s;

static Task<Result<std::map<Position, std::string>>> find_log_end_marks(Disk& disk) {
  CO_TRY(const auto entries, co_await list(disk, ""));
  std::map<Position, std::string> marks;
  for (const DirectoryEntry& entry : entries) {
    if (!entry.name.starts_with(log_end_mark)) continue;
    Position end;
    std::from_chars(entry.name.data() + log_end_mark.size(), entry.name.data() + entry.name.size(), end.value, 16);
    marks[end] = entry.name;
  }
  co_return marks;
}

static Task<Status> clear_log_end_marks(Disk& disk, Position before) {
  CO_TRY(const auto marks, co_await find_log_end_marks(disk));
  for (const auto& [end, name] : marks)
    if (end < before) CO_TRY_STATUS(co_await clear_mark(disk, name));
  co_return Status{};
}

Task<Status> Node::Parts::mark_log_end() {
  const Position end = member->wal().durable_end();
  CO_TRY_STATUS(co_await set_mark(ports.disk, fmt::format("{}{:016x}", log_end_mark, end.value)));
  co_return co_await clear_log_end_marks(ports.disk, end);
}

Task<void> Node::Parts::keep_marking_log_end() {
  for (Position marked; true;) {
    co_await sleep_for(mark_log_end_every);
    const Position end = member->wal().durable_end();
    if (end != marked && co_await mark_log_end()) marked = end;
  }
}

Task<Status> Node::Parts::set_aside(std::string folder, const Error& why) {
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
  CO_TRY_STATUS(co_await set_aside(std::string(shard_descriptor().data_folder), why));
  hole_accepted = true;
  if (log_damaged) {
    log_lost = true;
    CO_TRY_STATUS(co_await set_mark(ports.disk, recovering_mark));
    CO_TRY_STATUS(co_await set_aside(Member::wal_folder, why));
    CO_TRY_STATUS(co_await clear_log_end_marks(ports.disk, Position::last()));
    CO_TRY_STATUS(co_await clear_mark(ports.disk, damaged_log_mark));
  }
  if (store_damaged) CO_TRY_STATUS(co_await clear_mark(ports.disk, damaged_mark));
  co_return Status{};
}

Task<Status> Node::Parts::open_storage() {
  CO_TRY_STATUS(co_await make_directory(ports.disk, std::string(shard_descriptor().data_folder)));
  CO_TRY_STATUS(co_await make_directory(ports.disk, Member::wal_folder));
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

MemberSetup Node::Parts::member_setup() const {
  MemberSetup options{{.self = config.id,
                       .cluster_name = config.cluster_name,
                       .tokens_per_node = tuning.tokens_per_node,
                       .supported_level = supported_level(),
                       .defects = tuning.defects,
                       .log = log,
                       .lacking_services = lacking_services()}};
  options.raft.tick = tuning.raft_tick;
  options.raft.snapshot_after_bytes = tuning.snapshot_after_bytes;
  options.raft.map_entry_bytes_most = std::max(options.raft.map_entry_bytes_most, 4 * tuning.snapshot_after_bytes);
  options.raft.record_bytes = tuning.defects.has(defect::uncut_records) ? SIZE_MAX : tuning.wal_record_bytes / 8;
  options.raft.referenced_bytes_min = tuning.referenced_bytes_min;
  options.raft.forwarded_bytes_min = tuning.forwarded_bytes_min;
  options.raft.entry_bytes_most = tuning.entry_bytes_most;
  options.raft.recovering = log_lost;
  options.raft.first_pace = had_distant_peers ? raft::pace_max : 1;
  options.wal.segment_bytes = tuning.wal_segment_bytes;
  options.wal.max_record_bytes = tuning.wal_record_bytes;
  options.wal.max_pending_bytes = tuning.pending_bytes;
  options.state.memtable_bytes = options.state.block_cache_bytes = tuning.state_bytes;
  options.state.background_compaction = tuning.background_compaction;
  return options;
}

void Node::Parts::close_storage() {
  member.reset();
  store.reset();
}

Task<Status> Node::Parts::open_once(bool& retry) {
  auto opened = co_await shard_descriptor().open_store(
      {.disk = ports.disk, .executor = ports.executor, .tuning = tuning, .replaces_lost = hole_accepted, .log = log});
  if (!opened) {
    retry = opened.error().code == ErrorCode::corrupt;
    if (retry) CO_TRY_STATUS(co_await set_mark(ports.disk, damaged_mark));
    co_return fail(opened.error());
  }
  store = std::move(*opened);

  Network& network = directory ? *directory : faulty_network ? *faulty_network : ports.network;
  MemberSetup options = member_setup();
  CO_TRY(const auto log_ends, co_await find_log_end_marks(ports.disk));
  if (!log_ends.empty()) options.wal.reaches = log_ends.rbegin()->first;
  member = std::make_unique<Member>(MemberPorts{ports.executor, ports.random, network, ports.disk}, std::move(options));
  const auto replay_rows = [this](const Record& record) { return store->replay(record); };
  const Status log_opened = co_await member->open({{store->owner(), replay_rows}});
  if (!log_opened) {
    if (log_opened.error().code != ErrorCode::corrupt) co_return fail(log_opened.error());
    if (is_lone_founder()) {
      log.error("{} is damaged: {}", Member::wal_folder, log_opened.error().message);
      CO_TRY_STATUS(member->rpc.listen({config.address, config.seeds.front().rpc_port}));
      CO_TRY_STATUS(co_await wait_for_caller());
    }
    retry = true;
    close_storage();
    CO_TRY_STATUS(co_await set_mark(ports.disk, damaged_log_mark));
    co_return fail(log_opened.error());
  }

  if (!hole_accepted && store->is_behind_log()) {
    const Error hole{ErrorCode::corrupt, "the store is older than its last flush"};
    close_storage();
    retry = true;
    CO_TRY_STATUS(co_await set_mark(ports.disk, damaged_mark));
    hole_accepted = true;
    co_return fail(hole);
  }
  co_return co_await store->start(member->wal());
}

Error Node::Parts::lost_log_error() const {
  return {ErrorCode::invalid_argument,
          fmt::format("its write-ahead log in {0}/data/{1} is lost, and no other node has called. Nothing was deleted. "
                      "If the cluster has other nodes, start them first; otherwise put the log back, or move {0}/data "
                      "away to found a new cluster",
                      config.data_folder, Member::wal_folder)};
}

/// Nothing is set aside while this node may be the whole cluster: its log may be put back.
Task<Status> Node::Parts::wait_for_caller() {
  for (const Instant until = ports.executor.now() + listen_for_cluster; member->liveness.callers().empty();) {
    if (ports.executor.now() >= until) co_return fail(lost_log_error());
    co_await sleep_for(caller_poll);
  }
  co_return Status{};
}

/// The log has opened, and lacks a part.
Task<Status> Node::Parts::give_log_up(Error why) {
  log.error("{} is damaged: {}", Member::wal_folder, why.message);
  if (is_lone_founder()) CO_TRY_STATUS(co_await wait_for_caller());
  CO_TRY_STATUS(co_await set_mark(ports.disk, damaged_log_mark));
  must_reopen = true;
  co_return fail(ErrorCode::closed, "the storage is opened again");
}

/// A node with an empty log may have voted and acknowledged before. Only a founder of a new cluster goes on as it is.
Task<Status> Node::Parts::check_empty_log() {
  if (!member->has_empty_log() || tuning.defects.has(defect::vote_with_empty_log)) co_return Status{};
  const bool alone = is_lone_founder();
  if (log_lost && !alone) co_return Status{};
  CO_TRY(const bool has_served, co_await has_mark(ports.disk, level_mark(first_marked_level)));
  const bool has_leftovers = !log_lost && (has_served || store->flushed_position() > member->wal().end());
  const bool knows_loss = log_lost || has_leftovers;
  if (knows_loss && !alone) co_return co_await mark_log_lost(has_leftovers);
  const Duration listen = knows_loss ? listen_for_cluster : alone ? tuning.listen_before_founding : Duration{0};
  bool is_new = co_await member->is_new_founder(listen);
  // A caller may still be checking this node's address, and so has not pinged it yet.
  if (alone && directory && directory->knows_others()) is_new = false;
  if (!is_new) co_return log_lost ? Status() : co_await mark_log_lost(has_leftovers);
  if (!knows_loss) co_return Status{};
  co_return fail(lost_log_error());
}

Task<Status> Node::Parts::mark_log_lost(bool has_leftovers) {
  if (has_leftovers) {
    CO_TRY_STATUS(co_await set_mark(ports.disk, damaged_log_mark));
  } else {
    CO_TRY_STATUS(co_await set_mark(ports.disk, rebuilding_mark));
    CO_TRY_STATUS(co_await set_mark(ports.disk, recovering_mark));
  }
  if (has_leftovers || !config.joined)
    log.warning("its log is empty, and the cluster is not new: it votes again when it has caught up");
  must_reopen = true;
  co_return fail(ErrorCode::closed, "the storage is opened again");
}

std::optional<Error> Node::Parts::find_failure() const {
  if (auto found = member->failure()) return found;
  return store->failure();
}

Task<void> Node::Parts::watch_for_failure() {
  constexpr Duration look_every = 100ms;
  MemoryGovernor governor(tuning.environment, tuning.memory_bytes);
  while (!(failure = find_failure())) {
    const Instant due = next_multiple(ports.executor.now(), look_every);
    co_await sleep_until(due);
    loop_lag.record(ports.executor.now() - due);
    governor.adjust();  // here, so that an idle node has no further timer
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
  // A small disk never has that much free where files or topics fill it up to their reserve.
  const uint64_t needed =
      std::min(2 * (tuning.wal_segment_bytes + 2 * tuning.memtable_bytes), member->log_files.reserve().bytes() / 2);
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
