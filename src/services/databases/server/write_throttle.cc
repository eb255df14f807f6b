#include "services/databases/server/write_throttle.h"

#include "engine/runtime/programs.h"
#include "engine/runtime/timeout.h"
#include "services/databases/server/scripts.h"
#include "services/databases/sql_files.h"

namespace asterism::databases {

static constexpr uint64_t backlog_bytes_max = 8 << 20;
/// A paused process may hold a lock that readers or the WAL sender need.
static constexpr Duration writers_pause_max = 200ms;
static constexpr Duration backlog_look_pause = 10ms, calm_time = 1s;

/// Completes when the backlog has been short for calm_time. No process stays paused.
static Task<Status> throttle_until_calm(Postmaster& server, const WalReceiver& wal, Program& pauser) {
  Executor& executor = server.context.executor;
  CO_TRY(const auto link, co_await server.log_in(Postmaster::Use::sql));
  CO_TRY_STATUS(co_await link->query(sql::prepare_writers));
  for (Instant calm_since = executor.now(); executor.now() - calm_since < calm_time;) {
    CO_TRY(const TextRow found, co_await link->query("EXECUTE writers", 2));
    CO_TRY(const uint64_t flushed, parse_position(found[0]));
    const std::string& process_ids = found[1];
    if (flushed <= wal.committed() + backlog_bytes_max || process_ids.empty()) {
      co_await sleep_for(backlog_look_pause);
      continue;
    }
    CO_TRY_STATUS(co_await write(pauser, process_ids + '\n'));
    const auto is_short = [&] { return flushed <= wal.committed() + backlog_bytes_max / 2; };
    (void)co_await with_timeout(writers_pause_max, server.until(is_short));
    CO_TRY_STATUS(co_await write(pauser, "\n"));
    calm_since = executor.now();
  }
  co_return Status();
}

Task<Status> throttle_writers(Postmaster& server, const WalReceiver& wal) {
  while (true) {
    CO_TRY_STATUS(co_await server.until([&] { return wal.flushed() > wal.committed() + backlog_bytes_max; }));
    const auto pauser = server.launch(script::pause_processes);
    const Status throttled = pauser ? co_await throttle_until_calm(server, wal, **pauser) : fail(pauser.error());
    if (pauser) {
      (*pauser)->close_input();
      const Result<ProgramEnd> ending = co_await wait(**pauser);
      if (ending && ending->signal) co_return fail(ErrorCode::io, "a killed script may have left processes paused");
    }
    if (throttled) continue;
    server.context.log.warning("PostgreSQL's bulk writes are not slowed: {}", throttled.error().message);
    co_await sleep_for(calm_time);
  }
}

}  // namespace asterism::databases
