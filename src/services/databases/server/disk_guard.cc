#include "services/databases/server/disk_guard.h"

#include "engine/runtime/timeout.h"
#include "services/databases/server/own_disk.h"
#include "services/databases/sql_files.h"

namespace asterism::databases {

static constexpr Duration cancel_limit = 1s, freeing_pause = 2s, shrinking_look_pause = 5s, reader_wait_max = 5s;
/// Until all nodes have compacted what was dropped, and have been asked again.
static constexpr Duration reclaim_time = 6s;
static constexpr uint64_t growth_bytes_min = 1 << 20, checkpoint_bytes_min = 4 << 20;

void DiskGuard::start() {
  server_.set_thrift({});
  server_.supervise(watch_own_disk());
  server_.supervise(watch_other_disks());
  server_.supervise(keep_freeing());
}

Task<Status> DiskGuard::watch_own_disk() {
  while (true) {
    // The backlog still goes to the group's log and store.
    own_ = (co_await measure_disk(server_.context)).after(2 * backlog_bytes());
    decide();
    // After an error the next look tries again.
    if (is_refusing_) (void)co_await with_timeout(cancel_limit, stop_growth());
    if (!is_refusing_) cancelled_ = Cancelled();
    const uint64_t stored = stored_bytes();
    co_await sleep_for(deciding_.look_pause());
    // A session's unlogged tables and temporary files grow without WAL.
    const auto may_have_grown = [&] { return stored_bytes() != stored || sessions_ > 0; };
    (void)co_await with_timeout(idle_look_pause, server_.until(may_have_grown));
    CO_TRY_STATUS(server_.status());
  }
}

Task<Status> DiskGuard::watch_other_disks() {
  Member& member = server_.context.member;
  while (true) {
    std::vector<NodeId> nodes = server_.group.replicas();
    std::erase_if(nodes, [&](NodeId node) { return node == server_.context.self || !member.liveness.up(node); });
    const std::vector<DiskSpace> answered = co_await ask_disks(member, nodes, server_.group.number);
    std::erase_if(others_, [&](const auto& each) { return std::ranges::count(nodes, each.first) == 0; });
    // A node that has never answered counts as having room.
    for (const NodeId node : nodes) others_.try_emplace(node);
    // Its server stores the backlog too, as WAL and as pages.
    for (const DiskSpace& disk : answered) others_[disk.node] = disk.after(4 * backlog_bytes());
    decide();
    CO_TRY_STATUS(co_await await_next_look(server_, deciding_, idle_look_pause, [this] { return stored_bytes(); }));
  }
}

void DiskGuard::decide() {
  const ServiceContext& context = server_.context;
  const std::vector<NodeId> replicas = server_.group.replicas();
  const size_t needed = replicas.size() / 2 + 1 - static_cast<size_t>(std::ranges::count(replicas, context.self));
  std::vector<DiskSpace> others;
  for (const auto& [node, disk] : others_) others.push_back(disk);
  deciding_ = deciding_disk(own_, std::move(others), needed);
  const bool has_refused = std::exchange(is_refusing_, refuses_writes(deciding_, is_refusing_));
  if (is_refusing_) {
    reason_ = fmt::format("{}, so writes are refused until {} MiB are free", nearly_full_words(context, deciding_),
                          deciding_.limit_of(Fullness::tight) >> 20);
    if (const uint64_t kept = slot_wal_bytes(wal_.instance); kept > deciding_.reserve_bytes / 8)
      reason_ += fmt::format(". A replication slot keeps {} MiB of WAL: see pg_replication_slots", kept >> 20);
    is_freeing_ = true;
  }
  // A refusal may end before the checkpoint that frees the space.
  const bool removes_wal = is_freeing_ || deciding_.is(Fullness::pressed);
  server_.set_thrift({.removes_wal = removes_wal, .rests_autovacuum = is_refusing_});
  if (is_refusing_ == has_refused) return;
  stepped_at_ = wal_.flushed();
  server_.group.changed.wake_all();
  if (is_refusing_)
    context.log.warning("PostgreSQL: {}", reason_);
  else
    context.log.info("PostgreSQL takes writes again");
}

/// WriteBarrier stops no statement that runs already, and no write that a read-only transaction may do.
Task<Status> DiskGuard::stop_growth() {
  cancelled_.free_bytes = std::max(cancelled_.free_bytes, own_.free_bytes);
  const bool wal_grows = wal_.flushed() >= cancelled_.wal_end + growth_bytes_min;
  if (!wal_grows && own_.free_bytes + growth_bytes_min > cancelled_.free_bytes) co_return Status();
  const bool is_first = cancelled_.wal_end == 0;
  const bool is_critical = deciding_.is(Fullness::critical);
  const std::string text = fmt::format(
      sql::cancel_growing, fmt::arg("is_critical", is_critical), fmt::arg("wal_grows", wal_grows && !is_first),
      fmt::arg("earlier", in_quotes(cancelled_.statements, '\'')), fmt::arg("tolerated_end", cancelled_.tolerated_end));
  std::unique_ptr<Link> link = std::move(cancelled_.link);
  if (!link) {
    CO_TRY(link, co_await server_.log_in(Postmaster::Use::sql));
  }
  CO_TRY(const TextRow found, co_await link->query(text, 2));
  CO_TRY(const uint64_t inserted, parse_position(found[1]));
  cancelled_.link = std::move(link);
  cancelled_.wal_end = wal_.flushed();
  cancelled_.free_bytes = own_.free_bytes;
  if (is_critical || inserted > cancelled_.tolerated_end || cancelled_.statements.empty()) {
    cancelled_.statements = found[0];
    cancelled_.tolerated_end = inserted + deciding_.reserve_bytes / 32;
  }
  co_return Status();
}

Task<Status> DiskGuard::keep_freeing() {
  while (true) {
    CO_TRY_STATUS(co_await await_need_to_free());
    // Meanwhile the server gets the settings with which it removes WAL, and the standbys follow the last step.
    co_await sleep_for(freeing_pause);
    if (const Status freed = co_await free_some(); !freed)
      server_.context.log.warning("PostgreSQL frees no space: {}", freed.error().message);
    stepped_at_ = wal_.flushed();
    server_.group.changed.wake_all();
  }
}

/// A refusal may end before the operator drops a table, whose space must return all the same.
Task<Status> DiskGuard::await_need_to_free() {
  const auto is_freeing = [this] { return is_freeing_; };
  for (uint64_t most_bytes = data_bytes_; !is_freeing_ && measured_at_ != 0 && deciding_.is(Fullness::pressed);) {
    if (co_await with_timeout(shrinking_look_pause, server_.until(is_freeing))) break;
    CO_TRY_STATUS(server_.status());
    if (!co_await measure_data()) continue;
    most_bytes = std::max(most_bytes, data_bytes_);
    if (most_bytes - data_bytes_ >= deciding_.reserve_bytes / 8) is_freeing_ = true;
  }
  co_return co_await server_.until(is_freeing);
}

bool DiskGuard::holds_readers() const {
  return is_refusing_ && wal_.flushed() > stepped_at_ + deciding_.reserve_bytes / 16;
}

Task<void> DiskGuard::pace_reader(size_t answer_bytes) {
  unseen_answer_bytes_ += answer_bytes;
  if (unseen_answer_bytes_ >= growth_bytes_min) {
    unseen_answer_bytes_ = 0;
    wal_.wake_sender();
    const uint64_t flushed = wal_.flushed();
    const auto has_followed = [&] { return wal_.committed() + growth_bytes_min >= flushed; };
    (void)co_await with_timeout(reader_wait_max, server_.until(has_followed));
  }
  if (!holds_readers()) co_return;
  (void)co_await with_timeout(reader_wait_max, server_.until([this] { return !holds_readers(); }));
}

/// Takes the step that costs the least: the servers' old WAL, then the history, then a new base backup.
Task<Status> DiskGuard::free_some() {
  CO_TRY(const auto link, co_await server_.log_in(Postmaster::Use::sql));
  CO_TRY(const TextRow slots, co_await link->query("SELECT min(restart_lsn) FROM pg_replication_slots", 1));
  CO_TRY(const uint64_t needed_from, parse_position(slots[0]));
  if (needed_from >= checkpointed_ + checkpoint_bytes_min) {
    CO_TRY_STATUS(co_await link->query("CHECKPOINT"));
    checkpointed_ = needed_from;
    co_return Status();
  }
  if (!deciding_.is(Fullness::pressed)) {
    is_freeing_ = false;
    co_return Status();
  }
  if (const auto& bases = server_.group.known().bases(); bases.size() > 1) {
    server_.context.log.warning("PostgreSQL's oldest base backup is dropped, which shortens the history: {}",
                                nearly_full_words(server_.context, deciding_));
    Command command;
    command.set_drop_base(bases[0].id());
    CO_TRY_STATUS(co_await wal_.propose(std::move(command)));
    co_await sleep_for(reclaim_time);
    co_return Status();
  }
  CO_TRY_STATUS(co_await measure_data());
  // A base backup may have ended meanwhile, whose predecessor the next step drops.
  const bool has_history = wal_.instance.bases_size() > 1;
  is_freeing_ = is_refusing_ || wants_base() || wal_.instance.upload().pieces() > 0 || has_history;
  co_return Status();
}

Task<Status> DiskGuard::measure_data() {
  const uint64_t position = wal_.committed();
  if (position == measured_at_) co_return Status();
  CO_TRY(const auto link, co_await server_.log_in(Postmaster::Use::sql));
  CO_TRY(const TextRow size, co_await link->query("SELECT sum(pg_database_size(oid)) FROM pg_database", 1));
  CO_TRY(data_bytes_, parse_unsigned(size[0]));
  measured_at_ = position;
  co_return Status();
}

bool DiskGuard::wants_base() const {
  if (!is_freeing_) return false;
  const bool is_measured = wal_.committed() < measured_at_ + growth_bytes_min;
  return is_measured && does_base_free_space(wal_.instance, data_bytes_, base_room_bytes());
}

Task<Status> DiskGuard::check_room_for_base() {
  CO_TRY_STATUS(co_await measure_data());
  if (expected_base_bytes(wal_.instance, data_bytes_) >= base_room_bytes()) co_return fail(lack_of_base_room());
  co_return Status();
}

Error DiskGuard::lack_of_base_room() const {
  return {ErrorCode::no_space,
          fmt::format("the disk of {} has no room for it", server_.context.member.cluster.name_of(deciding_.node))};
}

}  // namespace asterism::databases
