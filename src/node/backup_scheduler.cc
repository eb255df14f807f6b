#include "node/backup_scheduler.h"

#include "engine/runtime/timeout.h"
#include "front/command/progress_bar.h"
#include "front/service/request_parts.h"
#include "node/backup_process.h"

namespace asterism {

namespace {

constexpr Duration schedule_tick = 1s;

double fractional_seconds(Duration time) { return std::chrono::duration<double>(time).count(); }

}  // namespace

BackupScheduler::BackupScheduler(Member& member)
    : member_(member), log_(member.options.log.child("backups")), tasks_(member.ports.executor) {
  member.metadata.state().add_section(BackupScheduleSection::section_name, section_);
}

void BackupScheduler::start(Programs& programs, std::string node_folder) {
  node_folder_ = std::move(node_folder);
  tasks_.spawn(assign_runs());
  tasks_.spawn(take_own_runs(programs));
}

Task<Status> BackupScheduler::propose(Bytes command) {
  const Instant deadline = member_.ports.executor.now() + decide_limit;
  CO_TRY_STATUS(co_await member_.metadata.propose(BackupScheduleSection::section_name, std::move(command), deadline));
  co_return Status();
}

Task<Status> BackupScheduler::set(BackupSchedule schedule) {
  return propose(BackupScheduleSection::set(schedule, now()));
}

Task<Status> BackupScheduler::remove() { return propose(BackupScheduleSection::remove()); }

/// The first nodes of the machines that are up and can record a run's end.
std::vector<NodeId> BackupScheduler::fit_nodes() const {
  std::vector<NodeId> fit;
  for (const auto& [id, node] : member_.cluster.nodes()) {
    const bool is_full = member_.liveness.groups_of(id) == Liveness::Groups::stopped;
    if (!node.place.machine && member_.liveness.up(id) && !is_full) fit.push_back(id);
  }
  return fit;
}

/// Begins a run that is due, or ends one whose node is gone.
std::optional<Bytes> BackupScheduler::leader_command() const {
  // A node that has just started finds the others down.
  if (member_.liveness.awaits_first_ping()) return std::nullopt;
  const std::vector<NodeId> fit = fit_nodes();
  if (!state()->running) {
    if (fit.empty() || state()->time_to_next_run(now()) > 0s) return std::nullopt;
    return BackupScheduleSection::begin_run(state()->version, {.node = state()->next_node(fit), .begun = now()});
  }
  ScheduledRun run = *state()->running;
  if (std::ranges::binary_search(fit, run.node)) return std::nullopt;
  run.ended = now();
  run.error = "the node went down, left, or has a full disk";
  return BackupScheduleSection::end_run(state()->version, run);
}

Task<void> BackupScheduler::assign_runs() {
  while (true) {
    while (!state()) co_await member_.news.wait();
    const bool leads = member_.metadata.leader() == member_.options.self;
    // The next tick repeats a command that failed.
    if (std::optional<Bytes> command = leads ? leader_command() : std::nullopt) (void)co_await propose(*command);
    co_await sleep_for(schedule_tick);
  }
}

bool BackupScheduler::is_own_run() const {
  return state() && state()->running && state()->running->node == member_.options.self;
}

Task<void> BackupScheduler::take_own_runs(Programs& programs) {
  while (true) {
    while (!is_own_run()) co_await member_.news.wait();
    // After a restart the metadata may still show a run that has ended.
    const Status is_current = co_await member_.metadata.barrier(member_.ports.executor.now() + decide_limit);
    if (is_current && is_own_run()) co_await take_run(programs);
    // A process that was killed frees its folder meanwhile.
    co_await sleep_for(schedule_tick);
  }
}

Task<void> BackupScheduler::take_run(Programs& programs) {
  const uint64_t version = state()->version;
  ScheduledRun run = *state()->running;
  // A node that is cut off would hold the folder's lock, and write an incomplete backup.
  const auto is_wanted = [this, version] { return is_at(version) && Health(member_, {}).metadata_has_majority(); };
  const BackupProcessPorts ports{
      .executor = member_.ports.executor, .programs = programs, .node_folder = node_folder_, .log = log_};
  const Result<ScheduledRun> done = co_await with_timeout_unless(schedule_tick, is_wanted, Instant::never(),
                                                                 run_backup_process(ports, state()->schedule, run));
  if (!done && done.error().code == ErrorCode::timeout) {
    log_.info("the scheduled backup is given up: the schedule has changed, or the metadata has no majority");
    co_return;
  }
  if (done) {
    run = *done;
    log_.info("the scheduled backup {} is complete: {} bytes, {} copied", run.backup, run.bytes, run.copied_bytes);
  } else {
    run.error = done.error().message;
    log_.warning("the scheduled backup has failed: {}", run.error);
  }
  run.ended = now();
  while (is_at(version) && !co_await propose(BackupScheduleSection::end_run(version, run)))
    co_await sleep_for(schedule_tick);
}

std::string BackupScheduler::latest_backup_words() const {
  const std::string age = time_words(state()->age(now()));
  if (!state()->succeeded) return fmt::format("none is complete since the schedule was set {} ago", age);
  const ScheduledRun& run = *state()->succeeded;
  return fmt::format("backup {} was taken {} ago by {}", run.backup, age, member_.cluster.name_of(run.node));
}

boost::json::value BackupScheduler::describe_run(const std::optional<ScheduledRun>& run) const {
  if (!run) return nullptr;
  boost::json::object described{{"node", member_.cluster.name_of(run->node)}, {"begun_us", run->begun.us}};
  if (run->ended != WallTime()) described["ended_us"] = run->ended.us;
  if (!run->error.empty()) described["error"] = run->error;
  if (run->backup == 0) return described;
  described["backup"] = run->backup;
  described["bytes"] = run->bytes;
  described["copied_bytes"] = run->copied_bytes;
  return described;
}

boost::json::object BackupScheduler::describe() const {
  boost::json::object described;
  if (!state()) return described;
  const BackupSchedule& schedule = state()->schedule;
  const std::string next = state()->running ? "one is running on " + member_.cluster.name_of(state()->running->node)
                                            : "the next begins in " + time_words(state()->time_to_next_run(now()));
  described["summary"] = fmt::format("every {} into {}; {}; {}", time_words(schedule.every()), schedule.folder,
                                     latest_backup_words(), next);
  described["folder"] = schedule.folder;
  described["every_s"] = schedule.every_s;
  described["keep"] = schedule.keep;
  described["keep_daily"] = schedule.keep_daily;
  described["encrypted"] = schedule.variables.contains(backup_key_variable);
  described["age_s"] = state()->age(now()) / 1s;
  described["overdue"] = state()->is_overdue(now());
  described["failures"] = state()->failures;
  described["running"] = describe_run(state()->running);
  described["last"] = describe_run(state()->last);
  described["succeeded"] = describe_run(state()->succeeded);
  return described;
}

std::optional<Problem> BackupScheduler::problem() const {
  if (!state() || (state()->failures == 0 && !state()->is_overdue(now()))) return std::nullopt;
  std::string trouble = "is overdue";
  if (state()->failures > 0)
    trouble = fmt::format("has failed on {} ({})", member_.cluster.name_of(state()->last->node), state()->last->error);
  return Problem{.service = "backups",
                 .what = fmt::format("the scheduled backup into {} {}; {}", state()->schedule.folder, trouble,
                                     latest_backup_words())};
}

void BackupScheduler::report(MetricsPage& page) const {
  page.gauge("asterism_backup_scheduled", "1 if the cluster has a schedule of backups.", state().has_value());
  if (!state()) return;
  page.gauge("asterism_backup_age_seconds",
             "Since the latest complete scheduled backup began, or the schedule was set.",
             fractional_seconds(state()->age(now())));
  page.gauge("asterism_backup_overdue", "1 if that age exceeds two intervals and a minute.",
             state()->is_overdue(now()));
  page.gauge("asterism_backup_failures", "Scheduled backups that have failed in a row.", state()->failures);
  if (!state()->succeeded) return;
  const ScheduledRun& run = *state()->succeeded;
  page.gauge("asterism_backup_duration_seconds", "How long the latest complete scheduled backup took.",
             fractional_seconds(std::chrono::microseconds(run.ended.us - run.begun.us)));
  page.gauge("asterism_backup_size_bytes", "What that backup holds.", static_cast<double>(run.bytes));
  page.gauge("asterism_backup_copied_bytes", "What that backup copied.", static_cast<double>(run.copied_bytes));
}

}  // namespace asterism
