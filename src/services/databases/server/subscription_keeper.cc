#include "services/databases/server/subscription_keeper.h"

#include "engine/runtime/timeout.h"
#include "services/databases/server/scripts.h"
#include "services/databases/sql_files.h"

namespace asterism::databases {

static constexpr Duration subscriptions_look_pause = 200ms;
/// The connection stays open during the watch, so a series of DO statements does not cost a login for each.
static constexpr Duration watch_after_session = 1s;

/// A client's open transaction must not hold up the other sessions. The commit does not wait for the group, so the
/// workers see the change even while this node is cut off.
static constexpr const char* subscription_settings =
    "SET LOCAL lock_timeout = '200ms'; SET LOCAL synchronous_commit = local;";

Task<Status> SubscriptionKeeper::start() {
  co_await secure();
  server_.supervise(keep_watching());
  co_return server_.status();
}

Task<Status> SubscriptionKeeper::secure_for_session() {
  watch_until_ = server_.context.executor.now() + watch_after_session;
  co_await secure();
  co_return co_await server_.until([this] { return wal_.committed() >= synchronous_from_; });
}

/// A function or a trigger can create or alter a subscription although no answer of its session shows that.
Task<Status> SubscriptionKeeper::keep_watching() {
  const auto is_due = [this] { return needs_watch_ || server_.subscription_starts() != seen_starts_; };
  while (true) {
    // This ends the run if the postmaster has died, which its shielded children do not notice.
    CO_TRY_STATUS(server_.early_commits());
    if (needs_watch_) co_await sleep_for(subscriptions_look_pause);
    CO_TRY_STATUS(co_await server_.until(is_due));
    co_await secure();
  }
}

Task<void> SubscriptionKeeper::secure() {
  const Semaphore::Permit turn = co_await securing_.acquire();
  seen_starts_ = server_.subscription_starts();
  const bool was_watching = std::exchange(needs_watch_, true);
  // The caller's session may end meanwhile, and this task with it. keep_watching() then completes the work.
  if (!was_watching) server_.group.changed.wake_all();
  const Status secured = co_await with_timeout(server_.patience(), try_to_secure());
  if (!secured) needs_watch_ = true;
  if (!secured && secured.error().message != last_failure_ && !wal_.is_complete())
    server_.context.log.warning("PostgreSQL's subscriptions could not be checked{}: {}",
                                are_workers_blocked_ ? ", so none starts yet" : "", secured.error().message);
  last_failure_ = secured ? "" : secured.error().message;
  if (!needs_watch_) catalog_.close_idle_link();
}

Task<Status> SubscriptionKeeper::try_to_secure() {
  if (const uint64_t restore = wal_.instance.origin().restore_id(); are_workers_blocked_ && restore != 0) {
    CO_TRY(const TextRow detached, co_await ask(fmt::format(sql::detach_copied_subscriptions, restore), 1));
    if (!detached[0].empty())
      server_.context.log.warning(
          "PostgreSQL's restored subscriptions are disabled, and have no slot until ALTER SUBSCRIPTION sets one: {}",
          detached[0]);
  }
  if (!wal_.instance.hidden_databases().empty()) CO_TRY_STATUS(co_await disable_hidden());
  const bool lacked_position = std::exchange(lacks_position_, true);
  CO_TRY(const TextRow found, co_await ask(sql::make_subscriptions_synchronous, 2));
  if (!found[0].empty())
    server_.context.log.info("PostgreSQL's subscriptions get synchronous_commit = on: {}", found[0]);
  if (!found[0].empty() || lacked_position) {
    CO_TRY(const TextRow flushed, co_await ask("SELECT pg_current_wal_flush_lsn() AS synchronous_from", 1));
    CO_TRY(synchronous_from_, parse_position(flushed[0]));
  }
  lacks_position_ = false;
  const bool has_enabled = found[1] != "0";
  const Status shielded = has_enabled ? co_await server_.shield_children() : Status();
  if (are_workers_blocked_) CO_TRY_STATUS(co_await server_.run(script::allow_subscriptions));
  are_workers_blocked_ = false;
  needs_watch_ = has_enabled || server_.context.executor.now() < watch_until_;
  co_return shielded;
}

/// This commit waits for the group, so a failover cannot undo it after the names are cleared.
Task<Status> SubscriptionKeeper::disable_hidden() {
  const auto& names = wal_.instance.hidden_databases();
  CO_TRY_STATUS(co_await catalog_.run(Catalog::disable_subscriptions({names.begin(), names.end()})));
  Command command;
  command.set_clear_hidden(true);
  co_return co_await wal_.propose(std::move(command));
}

Task<Result<TextRow>> SubscriptionKeeper::ask(std::string text, size_t columns) {
  text.insert(0, subscription_settings);
  Result<TextRow> row = co_await catalog_.ask(text, columns);
  // A superuser may have ended the idle session.
  if (!row) row = co_await catalog_.ask(text, columns);
  co_return row;
}

}  // namespace asterism::databases
