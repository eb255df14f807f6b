#include "services/databases/server/server_keeper.h"

#include "engine/runtime/timeout.h"
#include "front/service/loaded_state.h"
#include "services/databases/defects.h"
#include "services/databases/server/own_disk.h"
#include "services/databases/server/scripts.h"
#include "services/databases/settings.h"

namespace asterism::databases {

static constexpr Duration restart_delay_least = 200ms, restart_delay_most = 10s;
/// Other standbys wait so long with their claim. The group's leader commits with the fewest messages.
static constexpr Duration leaders_head_start = 300ms, successors_head_start = 3s;
/// And so much longer for each primary that their node has, which spreads the primaries of several instances.
static constexpr Duration wait_per_primary = 400ms, primaries_wait_max = 2s;
static constexpr Duration claim_limit = 5s, end_sessions_limit = 1s, primary_start_limit = 60s, late_start = 60s;
static constexpr Duration shutdown_limit = 10s;
static constexpr const char* waiting_for_room = "the server waits for room on its disk, which is nearly full";
static constexpr const char* lacking_locale =
    "this machine lacks a database's locale: compare locale -a with psql -l, install it, and restart the node";

void ServerKeeper::start() {
  tasks_.spawn(reclaim_deleted(context_, group_));
  ServerPrograms* programs = server_programs(context_);
  trouble_ = programs != nullptr ? "" : missing_server(context_.settings);
  if (programs != nullptr) tasks_.spawn(keep_running(*programs));
}

void ServerKeeper::stop() {
  tasks_.cancel();
  end_run();
}

Task<Status> ServerKeeper::stop_and_sync() {
  const std::shared_ptr<ServerRun> run = run_;
  stop();
  if (run) CO_TRY_STATUS(co_await run->folder.sync());
  co_return Status();
}

Task<void> ServerKeeper::rebuild(Instant deadline) {
  may_resume_ = false;
  const std::shared_ptr<ServerRun> run = run_;
  if (!run) co_return;
  std::optional<Primary::Hold> hold;
  if (run->role == Report::PRIMARY) {
    hold.emplace(run->primary);
    // A rebuild is the way out for a server that does not work.
    (void)co_await run->primary.save_commits(deadline);
  }
  run->primary.hold_for_good();
  run->server.end({ErrorCode::wrong_epoch, "an operator has it built anew"});
}

Task<Status> ServerKeeper::step_down(uint64_t epoch, NodeId successor, Instant deadline) {
  CO_TRY(const std::shared_ptr<ServerRun> run, serving_as(Report::PRIMARY));
  if (run->epoch != epoch) co_return fail(ErrorCode::unavailable, "the primary has changed");
  // This server may have the damage of that base backup.
  for (const auto& [node, testimony] : co_await hear_servers(context_.member, group_))
    if (node != context_.self && testimony.verdict() == Testimony::OBJECTS) may_resume_ = false;
  const Primary::Hold hold(run->primary);
  // Any other failure is the server's, for which the switchover may be the remedy.
  const bool is_saved = (co_await run->primary.save_commits(deadline)).has_value();
  if (!is_saved && context_.executor.now() >= deadline)
    co_return fail(ErrorCode::timeout, "the primary is still storing its commits");
  // A server that does not shut down is killed, and may lose its folder.
  leaving_ = Leaving{.epoch = epoch, .until = context_.executor.now() + shutdown_limit};
  if (is_saved) (void)co_await with_timeout(shutdown_limit, run->primary.shut_down());
  CO_TRY_STATUS(co_await group_.vacate(epoch, successor));
  // Its lease would let it acknowledge asynchronous commits for another second.
  run->primary.hold_for_good();
  co_return Status();
}

void ServerKeeper::end_run() {
  if (!run_) return;
  run_->server.kill();
  run_->standby.stop();
  run_.reset();
}

Task<void> ServerKeeper::keep_running(ServerPrograms& programs) {
  Duration delay = restart_delay_least;
  while (true) {
    while (!group_.has_replica()) co_await group_.changed.wait();
    run_ = std::make_shared<ServerRun>(context_, group_, programs);
    run_->server.supervise(become_primary(*run_));
    const Error cause = (co_await run_->server.until([] { return false; })).error();

    const bool has_stepped_down = run_->epoch != 0 && run_->epoch == leaving_.epoch;
    const bool has_diverged = cause.code == ErrorCode::corrupt && run_->is_resumed;
    const bool lacks_room = cause.code == ErrorCode::no_space;
    const bool is_regular = cause.code == ErrorCode::wrong_epoch || has_stepped_down || has_diverged || lacks_room;
    const bool has_failed_to_start = !is_regular && run_->role == Report::STARTING;
    const bool is_damaged =
        cause.code == ErrorCode::corrupt || run_->server.has_panicked() || run_->primary.is_damaged();
    if (has_failed_to_start || is_damaged) may_resume_ = false;
    trouble_ = has_failed_to_start ? "PostgreSQL does not start: " + cause.message : "";
    if (lacks_room) trouble_ = waiting_for_room;
    trouble_generation_ = group_.known().generation();
    failed_starts_ = has_failed_to_start ? failed_starts_ + 1 : 0;
    delay = has_failed_to_start ? std::min(2 * delay, restart_delay_most) : restart_delay_least;
    const std::string_view next = may_resume_ ? "starts again" : "is built anew";
    if (is_regular)
      context_.log.info("PostgreSQL {}: {}", next, cause.message);
    else
      context_.log.warning("PostgreSQL has failed, and {}: {}", next, cause.message);
    end_run();
    co_await sleep_for(delay);
    if (!group_.has_replica()) (void)co_await Postmaster(context_, group_, programs).run(script::clear);
  }
}

Task<Status> ServerKeeper::become_primary(ServerRun& run) {
  Postmaster& server = run.server;
  // Servers that start together with this one wait until it knows whether its folder is of use.
  std::optional<ServerFolder::Kept> kept;
  if (may_resume_) {
    run.witness.open(0);
    if (const auto reopened = co_await run.folder.reopen()) kept = *reopened;
  }
  run.is_resumed = kept.has_value();
  if (kept) {
    run.witness.open(kept->checked_base);
  } else {
    run.witness.close();
    CO_TRY_STATUS(co_await server.run(script::clear));
    may_resume_ = true;
  }
  const auto has_data = [this] { return !group_.known().bases().empty(); };
  CO_TRY_STATUS(co_await server.until([&] { return has_data() || (may_claim_ && is_vacant(group_.known())); }));
  const bool is_new = !has_data();
  if (is_new && kept) co_return fail(ErrorCode::wrong_epoch, "the databases were replaced");
  if (!is_new) CO_TRY_STATUS(co_await await_disk_room(run));
  if (!is_new && !kept) {
    CO_TRY_STATUS(co_await await_sound_base(run));
    run.witness.open(newest_base(group_.known()));
  }
  Task<Result<Instance>> election = is_new ? claim(run) : follow_until_elected(run, kept);
  CO_TRY(Instance claimed, co_await std::move(election));
  co_return co_await serve_as_primary(run, std::move(claimed));
}

Task<Status> ServerKeeper::serve_as_primary(ServerRun& run, Instance claimed) {
  Postmaster& server = run.server;
  const Instant former_lease_end = context_.executor.now() + Gate::takeover_wait;
  const bool is_new = run.role != Report::STANDBY;
  // Without standbys, no other folder would outlast a power cut.
  const bool syncs = group_.replicas().size() == 1;
  const Duty duty = syncs ? Duty::only_primary : Duty::primary_with_standbys;
  run.role = Report::STARTING;
  if (is_new) {
    server.set_duty(duty);
    CO_TRY_STATUS(co_await server.run(script::create));
    if (syncs) CO_TRY_STATUS(co_await server.run(script::sync_data));
    CO_TRY_STATUS(co_await server.start());
  } else {
    CO_TRY_STATUS(co_await server.run(script::promote));
    run.standby.stop();
    server.set_duty(duty);
  }
  CO_TRY_STATUS(co_await with_timeout(primary_start_limit, run.primary.start(std::move(claimed))));
  using Lasts = ServerFolder::Lasts;
  CO_TRY_STATUS(co_await run.folder.mark(run.primary.instance(), syncs ? Lasts::always : Lasts::until_reboot));
  CO_TRY_STATUS(co_await run.slot_copies.finish());
  CO_TRY_STATUS(co_await run.primary.slots().start());
  CO_TRY_STATUS(co_await run.primary.subscriptions().start());
  if (is_new) {
    server.supervise(server.follow_settings());
    server.supervise(note_checked_bases(run, 0));
  }
  if (!context_.defects.has(defect::skip_takeover_wait)) co_await sleep_until(former_lease_end);
  if (context_.logins != nullptr) server.supervise(run.passwords.run());
  run.role = Report::PRIMARY;
  context_.log.info("PostgreSQL is the primary, in epoch {}", run.epoch);
  co_return Status();
}

/// A check reads all data, which a restart must not cost.
Task<Status> ServerKeeper::note_checked_bases(ServerRun& run, uint64_t noted) {
  const auto is_due = [&] {
    if (newest_base(group_.known()) <= noted) return false;
    const Testimony::Verdict verdict = run.witness.on_newest().verdict();
    return verdict == Testimony::NONE || verdict == Testimony::AGREES;
  };
  while (true) {
    CO_TRY_STATUS(co_await run.server.until(is_due));
    noted = newest_base(group_.known());
    // Without the note, a later server only checks again.
    (void)co_await run.folder.note_checked(noted);
  }
}

/// Waits while another server objects to the replica's newest base backup, or is checking it.
Task<Status> ServerKeeper::await_sound_base(ServerRun& run) {
  const Instant began = context_.executor.now();
  for (;; co_await sleep_for(restart_delay_least)) {
    const std::map<NodeId, Testimony> testimonies = co_await hear_servers(context_.member, group_);
    CO_TRY_STATUS(run.server.status());
    if (group_.known().bases().empty())
      co_return fail(ErrorCode::wrong_epoch, "this node's replica has moved or was replaced");
    const proto::Base& base = *group_.known().bases().rbegin();
    const bool is_patient = context_.executor.now() - began < check_patience(base);
    const auto holds_up = [&](const auto& each) { return holds_up_building(each.second, base.id(), is_patient); };
    if (std::ranges::none_of(testimonies, holds_up)) co_return Status();
  }
}

/// Twice the room at which a standby stops, unless the instance needs a primary.
Task<Status> ServerKeeper::await_disk_room(ServerRun& run) {
  for (;; co_await sleep_for(idle_look_pause)) {
    const DiskSpace disk = co_await measure_disk(context_);
    CO_TRY_STATUS(run.server.status());
    const Instance& instance = group_.known();
    if (instance.bases().empty())
      co_return fail(ErrorCode::wrong_epoch, "this node's replica has moved or was replaced");
    const uint64_t unpacked_bytes = run.is_resumed ? 0 : instance.bases().rbegin()->data_bytes();
    const uint64_t spare_bytes = is_vacant(instance) ? 0 : 2 * disk.limit_of(Fullness::exhausted);
    if (disk.free_bytes >= unpacked_bytes + spare_bytes) break;
    if (trouble_ != waiting_for_room) context_.log.warning("PostgreSQL: {}", waiting_for_room);
    trouble_ = waiting_for_room;
    trouble_generation_ = instance.generation();
  }
  if (trouble_ == waiting_for_room) trouble_.clear();
  co_return Status();
}

Task<Result<Instance>> ServerKeeper::follow_until_elected(ServerRun& run, std::optional<ServerFolder::Kept> kept) {
  const auto is_promoted = [&run] { return run.primary.instance().epoch() != 0; };
  run.server.supervise(watch_standbys_disk(run.server, run.standby, run.catalog, is_promoted));
  run.following_since = context_.executor.now();
  CO_TRY_STATUS(co_await run.standby.start(kept));
  run.following_since.reset();
  run.role = Report::STANDBY;
  trouble_.clear();
  run.server.supervise(run.server.follow_settings());
  run.server.supervise(run.witness.run());
  run.server.supervise(note_checked_bases(run, kept ? kept->checked_base : 0));
  const auto is_open = [this] { return may_claim_ && is_vacant(group_.known()); };
  while (true) {
    TaskGroup copying(context_.executor);
    copying.spawn(run.slot_copies.follow([&] { return run.standby.replayed(); }));
    CO_TRY_STATUS(co_await run.server.until([&] { return is_open() || run.server.needs_restart(); }));
    copying.cancel();
    if (run.server.needs_restart()) co_return fail(ErrorCode::wrong_epoch, "the settings have changed");
    // A reader could hold up the replay, and could write after a promotion.
    (void)co_await with_timeout(end_sessions_limit, run.catalog.free_replay());
    // A server that hangs must not win.
    CO_TRY_STATUS(co_await run.server.connect());
    CO_TRY_STATUS(co_await run.slot_copies.check_for_claim());
    CO_TRY_STATUS(co_await run.server.until([&] { return !is_open() || run.standby.has_replayed_all(); }));
    if (!is_open() || !run.slot_copies.is_checked()) continue;
    Result<Instance> claimed = co_await claim(run);
    if (claimed) co_return claimed;
    co_await sleep_for(restart_delay_least);
  }
}

/// Of the vacancy that the replica shows at the call. No WAL is added during a vacancy.
Task<Result<Instance>> ServerKeeper::claim(ServerRun& run) {
  const uint64_t epoch = group_.known().epoch();
  const NodeId successor{group_.known().successor()};
  if (successor && successor != context_.self) co_await sleep_for(successors_head_start);
  if (!successor && group_.is_far_from_home(context_.self)) co_await sleep_for(successors_head_start);
  if (!successor && !group_.is_leader()) co_await sleep_for(leaders_head_start);
  // The count may rise meanwhile, when all instances start together.
  for (Duration waited = 0s; !successor && waited < std::min(count_primaries_() * wait_per_primary, primaries_wait_max);
       waited += wait_per_primary)
    co_await sleep_for(wait_per_primary);
  CO_TRY_STATUS(co_await note_loaded_state(run, epoch));
  Command command;
  command.set_claim(context_.self.value);
  // The leader may ask for the report before the outcome is here.
  run.epoch = epoch + 1;
  Result<Instance> claimed = co_await group_.propose(epoch, command, claim_limit);
  if (!claimed) run.epoch = 0;
  co_return claimed;
}

/// A loaded state is older than what its subscriptions have confirmed, so it counts as a restore. The group notes that
/// in the vacancy before the first primary, whose WAL then ends the condition.
Task<Status> ServerKeeper::note_loaded_state(ServerRun& run, uint64_t epoch) {
  const Result<WallTime> loaded = co_await read_time_of_load(context_.disk);
  if (!loaded) {
    run.server.end(
        {ErrorCode::io, fmt::format("data/{} is unreadable: {}", loaded_state_file, loaded.error().message)});
    co_return run.server.status();
  }
  if (!is_untouched_since_load(group_.known(), *loaded)) co_return Status();
  const Status has_level = co_await context_.member.wait_for_level(stopped_subscriptions_feature_level);
  if (!has_level && has_level.error().code != ErrorCode::unsupported) co_return has_level;
  // A cluster that is held at a lower level still needs a primary.
  if (!has_level) {
    context_.log.warning("PostgreSQL's subscriptions stay enabled in the loaded state: {}", has_level.error().message);
    co_return Status();
  }
  Command command;
  command.set_restore_id(static_cast<uint64_t>(loaded->us));
  CO_TRY_STATUS(co_await group_.propose(epoch, std::move(command), claim_limit));
  co_return Status();
}

Result<std::shared_ptr<ServerRun>> ServerKeeper::serving_as(Report::Role role) const {
  // It would end the session, perhaps within its login.
  if (role == Report::STANDBY && may_claim_ && is_vacant(group_.known()))
    return fail(ErrorCode::unavailable, "the standby is about to take over");
  if (run_ && run_->role == role) return run_;
  return fail(ErrorCode::unavailable, "{}", trouble_.empty() ? "PostgreSQL is starting" : trouble_);
}

Status ServerKeeper::check_creation() const {
  constexpr uint32_t attempts = 2;
  if (failed_starts_ < attempts || trouble_.empty() || !group_.known().bases().empty()) return {};
  return fail(ErrorCode::unavailable, "{}", trouble_);
}

std::string ServerKeeper::trouble_of_running() const {
  if (!run_->primary.trouble().empty()) return run_->primary.trouble();
  const Testimony testimony = run_->witness.on_newest();
  if (testimony.verdict() != Testimony::OBJECTS)
    return run_->server.lacks_locale() ? lacking_locale : run_->common_role.warning();
  const std::string remedy = run_->role == Report::PRIMARY ? "A new one is being stored"
                                                           : "Run asterism db switchover " + run_->server.in_command() +
                                                                 ", which stores a new one";
  return fmt::format("no server is built from the base backup, since it lacks {}, which this server has. {}",
                     testimony.words(), remedy);
}

Report ServerKeeper::report() const {
  Report report;
  // A failed start says nothing about an instance that has taken the group since.
  if (!trouble_generation_ || trouble_generation_ == group_.known().generation()) report.set_trouble(trouble_);
  // Otherwise the leader could declare the vacancy first, without the successor.
  if (context_.executor.now() < leaving_.until && group_.known().epoch() == leaving_.epoch)
    report.set_epoch(leaving_.epoch);
  if (!run_) return report;
  if (run_->role != Report::STARTING) report.set_trouble(trouble_of_running());
  *report.mutable_on_newest_base() = run_->witness.on_newest();
  report.set_role(run_->role);
  if (run_->epoch != 0) report.set_epoch(run_->epoch);
  if (const auto percent = run_->standby.unpacked_percent()) report.set_unpacked_percent(*percent);
  report.set_replayed(run_->standby.replayed());
  report.set_is_stalled(run_->role == Report::STANDBY && run_->standby.is_stalled());
  report.set_sessions(run_->sessions);
  report.set_is_late(run_->following_since && context_.executor.now() - *run_->following_since > late_start);
  report.set_needs_restart(run_->role == Report::PRIMARY && run_->server.needs_restart());
  return report;
}

}  // namespace asterism::databases
