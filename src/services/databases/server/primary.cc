#include "services/databases/server/primary.h"

#include "engine/runtime/timeout.h"
#include "services/databases/defects.h"
#include "services/databases/server/scripts.h"
#include "services/databases/server/write_throttle.h"

namespace asterism::databases {

static constexpr Duration start_poll = 20ms, majority_look_pause = 100ms;
/// The columns of IDENTIFY_SYSTEM.
static constexpr size_t system_id_column = 0, flushed_column = 2, identity_columns = 3;

Task<Status> Primary::start(Instance claimed) {
  const bool is_promoted = !claimed.bases().empty();
  const uint32_t timeline = is_promoted ? latest_timeline(claimed) + 1 : 1;
  wal_.instance = std::move(claimed);
  if (server_.context.defects.has(defect::endless_primary_lease)) gate_.renew(server_.context.executor.now() + 1h);
  server_.supervise(keep_lease());
  server_.supervise(settle_early_commits());

  auto logged_in = co_await server_.log_in(Postmaster::Use::replication);
  while (!logged_in) {
    co_await sleep_for(start_poll);
    logged_in = co_await server_.log_in(Postmaster::Use::replication);
  }
  Link& link = **logged_in;
  CO_TRY_STATUS(co_await link.query("CREATE_REPLICATION_SLOT asterism PHYSICAL RESERVE_WAL"));
  uint64_t position = 0;
  if (is_promoted) {
    CO_TRY(const TextRow history, co_await link.query(fmt::format("TIMELINE_HISTORY {}", timeline), 2));
    CO_TRY(position, parse_last_switch(history[1]));
  } else {
    CO_TRY(position, co_await begin_data(link));
  }
  server_.supervise(wal_.run(timeline, position));

  CO_TRY_STATUS(co_await await_group());
  if (!is_promoted) CO_TRY_STATUS(co_await bases_.store());
  disks_.start();
  server_.supervise(bases_.run());
  server_.supervise(throttle_writers(server_, wal_));
  co_return Status();
}

/// Yields the position at which the group's WAL begins.
Task<Result<uint64_t>> Primary::begin_data(Link& link) {
  CO_TRY(const TextRow identity, co_await link.query("IDENTIFY_SYSTEM", identity_columns));
  CO_TRY(const uint64_t flushed, parse_position(identity[flushed_column]));
  CO_TRY(const TextRow version, co_await link.query("SHOW server_version", 1));
  Command command;
  Command::Begin& begin = *command.mutable_begin();
  begin.mutable_origin()->set_system_id(identity[system_id_column]);
  begin.mutable_origin()->set_server_version(version[0]);
  begin.mutable_origin()->set_segment_bytes(created_segment_bytes);
  // The segment of the last byte, so that there is WAL to commit.
  begin.set_position((flushed - 1) / created_segment_bytes * created_segment_bytes);
  CO_TRY_STATUS(co_await wal_.propose(command));
  co_return begin.position();
}

/// Asks on a replication connection, which no client's lock can hold up.
Task<Result<uint64_t>> Primary::flushed_position() {
  CO_TRY(const auto link, co_await server_.log_in(Postmaster::Use::replication));
  CO_TRY(const TextRow identity, co_await link->query("IDENTIFY_SYSTEM", identity_columns));
  co_return parse_position(identity[flushed_column]);
}

/// Waits until the group has all WAL that the server has flushed by now, and yields its end.
Task<Result<uint64_t>> Primary::await_group() {
  CO_TRY(const uint64_t flushed, co_await with_timeout(server_.patience(), flushed_position()));
  CO_TRY_STATUS(co_await server_.until([&] { return wal_.committed() >= flushed; }));
  co_return flushed;
}

Task<Status> Primary::admit_answers() {
  // The answers of one turn of the loop share a ticket, which costs two system calls.
  const uint64_t tickets_before = tickets_;
  co_await yield_now();
  if (wal_.is_complete()) co_return Status();
  if (tickets_ == tickets_before) {
    CO_TRY(const uint64_t early_commits, server_.early_commits());
    gate_.arrive({.at = server_.context.executor.now(), .early_commits = early_commits});
    ++tickets_;
    if (gate_.wants_renewal() || gate_.wants_settling()) server_.group.changed.wake_all();
  }
  const Gate::Ticket ticket = gate_.latest();
  Status admitted;
  if (!gate_.admits(ticket))
    admitted = co_await server_.until([&] { return gate_.admits(ticket) || wal_.is_complete(); });
  if (admitted) ++admissions_;
  co_return wal_.is_complete() ? Status() : admitted;
}

Task<Status> Primary::note_directory(uint64_t epoch) {
  directory_epoch_ = std::max(directory_epoch_, epoch);
  const bool is_noted = instance().has_directory_epoch() && instance().directory_epoch() == directory_epoch_;
  if (is_noted) return finished(Status());
  Command command;
  command.set_note_directory(directory_epoch_);
  return wal_.propose(std::move(command));
}

bool Primary::trusts_directory(uint64_t epoch) const {
  return instance().has_directory_epoch() && epoch >= std::max(instance().directory_epoch(), directory_epoch_);
}

Primary::Hold::~Hold() {
  primary_.gate_.release();
  primary_.server_.group.changed.wake_all();
}

Task<Status> Primary::save_commits(Instant deadline) {
  const auto has_majority = [this] { return server_.group.has_majority(); };
  const Status saved = co_await with_timeout_unless(majority_look_pause, has_majority, deadline, save_new_commits());
  if (!saved)
    server_.context.log.warning("PostgreSQL's latest commits with synchronous_commit = off may be lost: {}",
                                has_majority() ? saved.error().message : "the instance has no majority");
  co_return saved;
}

Task<Status> Primary::shut_down() {
  // Without the latest positions, readers only get some changes again.
  if (instance().has_slots()) (void)co_await slots_.save();
  CO_TRY_STATUS(co_await server_.run(script::shut_down));
  co_return co_await server_.until([this] { return wal_.is_complete(); });
}

/// Nodes that stop together all ask. The later ones must need no commit, since the first may be gone by then.
Task<Status> Primary::save_new_commits() {
  const Semaphore::Permit turn = co_await saving_.acquire();
  const uint64_t admissions = admissions_;
  if (admissions == saved_admissions_ || wal_.is_complete()) co_return Status();
  CO_TRY_STATUS(co_await with_timeout(server_.patience(), flush_wal()));
  CO_TRY_STATUS(co_await await_group());
  saved_admissions_ = admissions;
  co_return Status();
}

/// The server sends only WAL that it has flushed. A commit that waits for its flush also flushes all earlier ones.
Task<Status> Primary::flush_wal() {
  CO_TRY(const auto link, co_await server_.log_in(Postmaster::Use::sql));
  CO_TRY_STATUS(co_await link->query("SET synchronous_commit = local; SELECT pg_logical_emit_message(true, '', '')"));
  co_return Status();
}

Task<Status> Primary::keep_lease() {
  InstanceGroup& group = server_.group;
  const uint64_t epoch = wal_.instance.epoch();
  const auto is_due = [&] { return gate_.wants_renewal() || group.known().epoch() > epoch; };
  while (true) {
    CO_TRY_STATUS(co_await server_.until([&] { return is_due() || !group.has_replica(); }));
    // An idle primary whose replica has moved away learns only by asking that it was deposed.
    if (!is_due()) (void)co_await with_timeout(server_.patience(), server_.until(is_due));
    const Instant sent_at = server_.context.executor.now();
    CO_TRY(const Instance latest, co_await group.fetch(2 * server_.patience()));
    if (latest.epoch() != epoch) co_return fail(ErrorCode::wrong_epoch, "the primary has changed");
    gate_.renew(sent_at);
    group.changed.wake_all();
  }
}

Task<Status> Primary::settle_early_commits() {
  Duration refused_for{0};
  while (true) {
    CO_TRY_STATUS(co_await server_.until([this] { return gate_.wants_settling(); }));
    CO_TRY(const uint64_t early_commits, server_.early_commits());
    const Result<uint64_t> settled = co_await await_group();
    // Clients may have taken all connections for a moment, which must not end the server.
    if (!settled && settled.error().code != ErrorCode::timeout && refused_for < server_.patience()) {
      refused_for += start_poll;
      co_await sleep_for(start_poll);
      continue;
    }
    if (!settled) co_return fail(settled.error());
    refused_for = 0s;
    gate_.settle(early_commits);
    server_.group.changed.wake_all();
  }
}

}  // namespace asterism::databases
