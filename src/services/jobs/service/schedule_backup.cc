#include "services/jobs/service/schedule_backup.h"

#include "front/service/neighbours.h"

namespace asterism::jobs {
namespace {

constexpr Duration forget_limit = 60s, forget_pause = 200ms;
/// Restored totals count as those of jobs from this number on, which no job of the cluster reaches.
constexpr uint64_t first_restored_job = uint64_t{1} << 62;

std::vector<std::string> totals_files(const proto::Schedule& schedule) {
  proto::ScheduledRun run;
  run.set_totals_folder(schedule.folder());
  std::vector<std::string> paths;
  for (const proto::Schedule::Step& step : schedule.steps())
    for (const uint64_t attempt : step.totals().attempts())
      paths.push_back(totals_path(run, step.totals().job(), attempt));
  return paths;
}

Result<proto::Change> parse_saved_schedule(BytesView bytes) {
  proto::Change saved;
  if (!saved.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) || saved.schedule().folder().empty())
    return fail(ErrorCode::corrupt, "a schedule in the backup is malformed");
  return saved;
}

/// The same schedule, or one that writes its output.
bool is_rival(const proto::Schedule& saved, const proto::Schedule& other) {
  return other.folder() == saved.folder() || !check_outputs_are_free(saved, {other});
}

std::unexpected<Error> is_in_the_way(const proto::Schedule& rival) {
  return exists_already(fmt::format("schedule {}, which writes {},", rival.id(), rival.steps().rbegin()->output()));
}

}  // namespace

Task<BackupPlan> ScheduleBackup::plan(Instant) {
  if (!group_.exists()) co_return BackupPlan();
  co_return BackupPlan{.parts = {{.name = "schedules", .node = context_.self}}};
}

Task<Status> ScheduleBackup::save(std::string, BackupWriter& out) {
  CO_TRY(const std::vector<proto::Schedule> schedules, co_await group_.schedules());
  for (const proto::Schedule& schedule : schedules) CO_TRY_STATUS(co_await save_schedule(schedule.id(), out));
  co_return Status();
}

Task<Status> ScheduleBackup::save_schedule(uint64_t id, BackupWriter& out) {
  const Result<Bytes> head = co_await group_.ask(JobGroup::Question::whole_schedule, id);
  if (!head && head.error().code == ErrorCode::not_found) co_return Status();  // it was stopped
  CO_TRY_STATUS(head);
  CO_TRY(const proto::Change saved, parse_saved_schedule(*head));
  // An open file stays readable when a run has replaced it.
  std::vector<std::unique_ptr<FileAccess::Reader>> files;
  for (std::string& path : totals_files(saved.schedule())) {
    CO_TRY(files.emplace_back(), co_await context_.neighbours.files->open("", std::move(path)));
  }
  CO_TRY_STATUS(co_await out.add(std::to_string(id), *head));
  for (const auto& file : files) {
    CO_TRY_STATUS(co_await out.add({}, {}));
    for (uint64_t offset = 0; offset < file->info().bytes; offset += FileAccess::read_bytes_max) {
      CO_TRY(const Bytes bytes, co_await file->read(offset, FileAccess::read_bytes_max));
      CO_TRY_STATUS(co_await out.add({}, bytes));
    }
  }
  co_return Status();
}

Task<Status> ScheduleBackup::check(RestoreOrder, BackupReader& heads) {
  CO_TRY(const std::vector<proto::Schedule> present, co_await group_.schedules());
  while (true) {
    CO_TRY(const std::optional<BackupRecord> head, co_await heads.next_head());
    if (!head) co_return Status();
    CO_TRY(const proto::Change saved, parse_saved_schedule(head->value));
    for (const proto::Schedule& other : present)
      if (!other.stopped() && is_rival(saved.schedule(), other)) co_return is_in_the_way(other);
  }
}

Task<Status> ScheduleBackup::restore(RestoreOrder order, BackupReader& in) {
  while (true) {
    CO_TRY(const std::optional<BackupRecord> head, co_await in.next_head());
    if (!head) co_return Status();
    CO_TRY(proto::Change saved, parse_saved_schedule(head->value));
    if (const Status restored = co_await restore_schedule(std::move(saved), order.replace, in); !restored)
      co_return fail(restored.error().code, "schedule {}: {}", head->item, restored.error().message);
  }
}

Task<Status> ScheduleBackup::restore_schedule(proto::Change saved, bool replace, BackupReader& in) {
  proto::Schedule& schedule = *saved.mutable_schedule();
  CO_TRY_STATUS(co_await remove_rivals(schedule, replace));
  for (uint64_t job = first_restored_job; proto::Schedule::Step & step : *schedule.mutable_steps()) {
    if (step.totals().job() != 0) step.mutable_totals()->set_job(job++);
    CO_TRY_STATUS(co_await set_later_runs_aside(step, in));
  }
  CO_TRY_STATUS(co_await restore_totals(schedule, in));
  const uint64_t saved_id = schedule.id();
  CO_TRY(const uint64_t id, co_await group_.change(proto::Change::RESTORE_SCHEDULE, 0, std::move(saved)));
  if (id != saved_id) in.note(fmt::format("schedule {} has the number {} now", saved_id, id));
  co_return Status();
}

/// Waits until they are forgotten, since that removes their folders.
Task<Status> ScheduleBackup::remove_rivals(const proto::Schedule& saved, bool replace) {
  for (const Instant until = context_.executor.now() + forget_limit;; co_await sleep_for(forget_pause)) {
    CO_TRY(const std::vector<proto::Schedule> present, co_await group_.schedules());
    const auto rival = std::ranges::find_if(present, std::bind_front(is_rival, std::cref(saved)));
    if (rival == present.end()) co_return Status();
    if (context_.executor.now() >= until) co_return fail(ErrorCode::timeout, "schedule {} does not stop", rival->id());
    if (rival->stopped()) continue;
    if (!replace) co_return is_in_the_way(*rival);
    CO_TRY_STATUS(co_await group_.change(proto::Change::STOP_SCHEDULE, rival->id()));
  }
}

Task<Status> ScheduleBackup::restore_totals(const proto::Schedule& schedule, BackupReader& in) {
  FileAccess& files = *context_.neighbours.files;
  // The backup of files has the totals of some later run.
  const Status removed = co_await files.remove("", schedule.folder());
  if (!removed && removed.error().code != ErrorCode::not_found) co_return removed;
  CO_TRY(std::optional<Bytes> record, co_await in.next_content());
  for (const std::string& path : totals_files(schedule)) {
    if (!record || !record->empty()) co_return fail(ErrorCode::corrupt, "the backup lacks some of its totals");
    CO_TRY_STATUS(co_await files.make_private_directory("", schedule.folder()));
    CO_TRY(const auto file, co_await files.create("", path, {}));
    while (true) {
      CO_TRY(record, co_await in.next_content());
      if (!record || record->empty()) break;
      CO_TRY_STATUS(co_await file->write(std::move(*record)));
    }
    CO_TRY_STATUS(co_await file->close());
  }
  co_return Status();
}

/// The files are saved after the schedules, so they may have the directories of runs that the schedule will repeat.
Task<Status> ScheduleBackup::set_later_runs_aside(const proto::Schedule::Step& step, BackupReader& in) {
  if (!step.output().starts_with('/') || !step.shape().starts_with("new lines of ")) co_return Status();
  FileAccess& files = *context_.neighbours.files;
  const auto mark = static_cast<uint32_t>(context_.random.next());
  for (uint64_t run = step.runs() + 1;; ++run) {
    const std::string path = fmt::format("{}/run-{:06}", step.output(), run);
    const std::string hidden = fmt::format("{}/_repeated-run-{:06}-{:08x}", step.output(), run, mark);
    const Status renamed = co_await files.rename("", path, hidden, false);
    if (!renamed) co_return renamed.error().code == ErrorCode::not_found ? Status() : renamed;
    in.note(
        fmt::format("{} is newer than its schedule in the backup, which writes it again: it is {} now", path, hidden));
  }
}

}  // namespace asterism::jobs
