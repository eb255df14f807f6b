#include "services/jobs/records/schedule_table.h"

#include <algorithm>

#include "engine/base/assert.h"
#include "services/jobs/records/defects.h"
#include "services/jobs/records/job_table.h"

namespace asterism::jobs {
namespace {

// Keys: "m" the last id; "s" and an id, the schedule; "t", an id, a kind and a step, the details of that step.
enum class StepDetail : char { options = 'o', position = 'p', running_position = 'r' };

constexpr int64_t second_us = 1'000'000;

Bytes schedule_key(uint64_t id) {
  Bytes key = "s";
  ByteWriter(key).u64_be(id);
  return key;
}

Bytes step_key(uint64_t id, StepDetail detail, uint32_t step) {
  Bytes key = "t";
  ByteWriter(key).u64_be(id);
  key += std::to_underlying(detail);
  ByteWriter(key).u32_be(step);
  return key;
}

Bytes step_key(const proto::Schedule& schedule, StepDetail detail) {
  return step_key(schedule.id(), detail, schedule.step());
}

std::unexpected<Error> malformed_schedule() {
  return fail(ErrorCode::corrupt, "the record of a schedule is malformed");
}

void store_schedule(const proto::Schedule& schedule, ScheduleTable::Changes& changes) {
  changes.push_back({schedule_key(schedule.id()), schedule.SerializeAsString()});
}

void store_position(proto::Schedule& schedule, const proto::Position& position, ScheduleTable::Changes& changes) {
  proto::Schedule::Step& step = *schedule.mutable_steps(static_cast<int>(schedule.step()));
  step.set_missed_records(position.missed_records());
  step.set_cut_lines(position.cut_lines());
  step.set_changed_files(position.changed_files());
  *step.mutable_notices() = position.notices();
  step.mutable_notices()->MergeFrom(position.open_records());
  changes.push_back({step_key(schedule, StepDetail::position), position.SerializeAsString()});
}

void store_options(uint64_t id, const proto::Change& change, ScheduleTable::Changes& changes) {
  for (uint32_t step = 0; proto::Submission options : change.steps()) {
    if (options.has_position())
      changes.push_back({step_key(id, StepDetail::position, step), options.position().SerializeAsString()});
    options.clear_position();
    changes.push_back({step_key(id, StepDetail::options, step++), options.SerializeAsString()});
  }
}

uint64_t skipped_lines_of(const proto::Job& job) {
  for (const proto::Counter& counter : job.counters())
    if (counter.group() == task_counters && counter.name() == skipped_counter)
      return static_cast<uint64_t>(counter.value());
  return 0;
}

/// The next step follows at once, and the first one an interval after it last began.
void finish_step(proto::Schedule& schedule, int64_t now_us) {
  schedule.set_version(schedule.version() + 1);
  schedule.set_failures(0);
  schedule.set_step((schedule.step() + 1) % schedule.steps_size());
  const auto every_us = static_cast<int64_t>(schedule.every_ms()) * 1000;
  schedule.set_due_us(schedule.step() > 0 ? now_us : std::min(schedule.round_us(), now_us) + every_us);
}

/// The step is tried again after a pause, which doubles from a second up to about the interval.
void fail_step(proto::Schedule& schedule, const std::string& error, int64_t now_us) {
  const int64_t longest_us =
      std::clamp(static_cast<int64_t>(schedule.every_ms()) * 1000, 10 * second_us, 300 * second_us);
  schedule.set_version(schedule.version() + 1);
  schedule.set_due_us(now_us + std::min(second_us << std::min(schedule.failures(), 10U), longest_us));
  schedule.set_failures(schedule.failures() + 1);
  schedule.set_error(error);
  schedule.set_error_us(now_us);
}

}  // namespace

std::string totals_path(const proto::ScheduledRun& run, uint64_t job) {
  ASSERT(!run.totals_folder().empty());
  return fmt::format("{}/job-{}", run.totals_folder(), job);
}

std::string totals_path(const proto::ScheduledRun& run, uint64_t job, uint64_t attempt) {
  return fmt::format("{}/attempt-{:016x}", totals_path(run, job), attempt);
}

Status check_outputs_are_free(const proto::Schedule& schedule, const std::vector<proto::Schedule>& others) {
  for (const proto::Schedule& other : others)
    for (const proto::Schedule::Step& step : other.steps())
      if (!other.stopped() && !step.output().starts_with("topic:") &&
          std::ranges::count(schedule.steps(), step.output(), &proto::Schedule::Step::output) > 0)
        return fail(ErrorCode::already_exists,
                    "schedule {0} writes {1}: with -amend {0} it goes on with these options and keeps its totals",
                    other.id(), step.output());
  return {};
}

bool ScheduleTable::takes(proto::Change::Kind kind) {
  return kind >= proto::Change::ADD_SCHEDULE && kind <= proto::Change::RESTORE_SCHEDULE;
}

Result<std::vector<proto::Schedule>> ScheduleTable::all() const {
  std::vector<proto::Schedule> schedules;
  bool good = true;
  TRY_STATUS(map_.scan("s", "t", [&](BytesView, BytesView value) {
    return good = schedules.emplace_back().ParseFromArray(value.data(), static_cast<int>(value.size()));
  }));
  if (!good) return malformed_schedule();
  return schedules;
}

Result<proto::Schedule> ScheduleTable::find(uint64_t id) const {
  TRY(const auto stored, map_.get(schedule_key(id)));
  if (!stored) return fail(ErrorCode::not_found, "there is no schedule {}", id);
  proto::Schedule schedule;
  if (!schedule.ParseFromString(*stored)) return malformed_schedule();
  return schedule;
}

Result<proto::Schedule> ScheduleTable::find_waiting(uint64_t id, uint64_t version) const {
  TRY(proto::Schedule schedule, find(id));
  if (schedule.version() != version || schedule.job() != 0 || schedule.stopped())
    return fail(ErrorCode::not_found, "schedule {} has moved on", id);
  return schedule;
}

Result<proto::Submission> ScheduleTable::next_step(const proto::Schedule& schedule) const {
  TRY(const auto options, map_.get(step_key(schedule, StepDetail::options)));
  TRY(const auto position, map_.get(step_key(schedule, StepDetail::position)));
  proto::Submission step;
  if (!options || !step.ParseFromString(*options) || !step.mutable_position()->ParseFromString(position.value_or("")))
    return malformed_schedule();
  return step;
}

Result<proto::Change> ScheduleTable::whole(uint64_t id) const {
  TRY(proto::Schedule schedule, find(id));
  if (schedule.stopped()) return fail(ErrorCode::not_found, "schedule {} was stopped", id);
  schedule.clear_job();
  schedule.clear_last_job();
  proto::Change change;
  *change.mutable_schedule() = schedule;
  for (int step = 0; step < schedule.steps_size(); ++step) {
    schedule.set_step(step);
    TRY(*change.add_steps(), next_step(schedule));
  }
  return change;
}

Result<uint64_t> ScheduleTable::apply(const proto::Change& change, Changes& changes) const {
  if (change.kind() == proto::Change::ADD_SCHEDULE || change.kind() == proto::Change::RESTORE_SCHEDULE)
    return add(change, changes);
  const uint64_t id = change.job();
  if (change.kind() == proto::Change::PASS_STEP || change.kind() == proto::Change::AMEND_SCHEDULE) {
    TRY_STATUS(change.kind() == proto::Change::PASS_STEP ? pass(change, changes) : amend(change, changes));
    return id;
  }
  TRY(proto::Schedule schedule, find(id));
  if (change.kind() == proto::Change::STOP_SCHEDULE) {
    schedule.set_stopped(true);
    store_schedule(schedule, changes);
    return id;
  }
  if (!schedule.stopped() || schedule.job() != 0)
    return fail(ErrorCode::invalid_argument, "schedule {} still runs", id);
  changes.push_back({schedule_key(id), std::nullopt});
  for (int step = 0; step < schedule.steps_size(); ++step)
    for (const StepDetail detail : {StepDetail::options, StepDetail::position})
      changes.push_back({step_key(id, detail, step), std::nullopt});
  return id;
}

Result<uint64_t> ScheduleTable::add(const proto::Change& change, Changes& changes) const {
  proto::Schedule added = change.schedule();
  if (added.steps().empty() || added.steps_size() != change.steps_size())
    return fail(ErrorCode::invalid_argument, "a schedule lacks its steps");
  TRY(const auto others, all());
  for (const proto::Schedule& other : others)
    if (other.request() == added.request() && other.user() == added.user()) return other.id();
  TRY_STATUS(check_outputs_are_free(added, others));
  if (others.size() >= schedules_max)
    return fail(ErrorCode::too_large, "there are {} schedules: stop one", schedules_max);
  TRY(const auto last, map_.get("m"));
  const bool is_restored = change.kind() == proto::Change::RESTORE_SCHEDULE;
  added.set_id(std::max((last ? ByteReader(*last).varint() : 0) + 1, is_restored ? added.id() : 0));
  added.set_due_us(change.now_us());
  if (!is_restored) added.mutable_folder()->append(std::to_string(added.id()));
  ByteWriter(changes.emplace_back("m", "").value.value()).varint(added.id());
  store_schedule(added, changes);
  store_options(added.id(), change, changes);
  return added.id();
}

/// A job that runs keeps its options, and counts if it succeeds.
Status ScheduleTable::amend(const proto::Change& change, Changes& changes) const {
  TRY(proto::Schedule schedule, find(change.job()));
  const proto::Schedule& wanted = change.schedule();
  if (schedule.stopped()) return fail(ErrorCode::not_found, "schedule {} was stopped", schedule.id());
  if (wanted.steps_size() != schedule.steps_size() || change.steps_size() != schedule.steps_size())
    return fail(ErrorCode::invalid_argument, "-amend cannot change the number of steps, which is {} in schedule {}",
                schedule.steps_size(), schedule.id());
  for (int index = 0; proto::Schedule::Step & step : *schedule.mutable_steps()) {
    const proto::Schedule::Step& amended = wanted.steps(index++);
    if (amended.shape() != step.shape())
      return fail(ErrorCode::invalid_argument, "-amend cannot turn \"{}\" into \"{}\": that needs a new schedule",
                  step.shape(), amended.shape());
    step.set_name(amended.name());
  }
  schedule.set_every_ms(wanted.every_ms());
  // A run that is being planned has the former options.
  schedule.set_version(schedule.version() + 1);
  schedule.set_failures(0);
  schedule.set_due_us(change.now_us());
  store_schedule(schedule, changes);
  store_options(schedule.id(), change, changes);
  return {};
}

Status ScheduleTable::pass(const proto::Change& change, Changes& changes) const {
  TRY(proto::Schedule schedule, find_waiting(change.job(), change.version()));
  if (schedule.step() == 0) schedule.set_round_us(change.now_us());
  if (change.submission().has_position()) store_position(schedule, change.submission().position(), changes);
  if (change.error().empty())
    finish_step(schedule, change.now_us());
  else
    fail_step(schedule, change.error(), change.now_us());
  store_schedule(schedule, changes);
  return {};
}

Status ScheduleTable::begin_run(proto::Job& job, const proto::Position& position, Changes& changes) const {
  TRY(proto::Schedule schedule, find_waiting(job.run().schedule(), job.run().version()));
  if (schedule.step() == 0) schedule.set_round_us(job.submitted_us());
  schedule.set_job(job.id());
  // The clock of a new leader may be behind.
  schedule.set_write_us(std::max(job.submitted_us(), schedule.write_us() + 1));
  job.mutable_run()->set_write_us(schedule.write_us());
  store_schedule(schedule, changes);
  changes.push_back({step_key(schedule, StepDetail::running_position), position.SerializeAsString()});
  return {};
}

Status ScheduleTable::end_run(const proto::Job& job, const std::vector<proto::TaskState>& tasks,
                              Changes& changes) const {
  TRY(proto::Schedule schedule, find(job.run().schedule()));
  ASSERT(schedule.job() == job.id());
  const Bytes running_key = step_key(schedule, StepDetail::running_position);
  TRY(const auto stored, map_.get(running_key));
  proto::Position position;
  if (!stored || !position.ParseFromString(*stored)) return malformed_schedule();
  changes.push_back({running_key, std::nullopt});
  schedule.set_job(0);
  schedule.set_last_job(job.id());
  const bool succeeded = job.state() == proto::Job::SUCCEEDED;
  if (succeeded || defects_.has(defect::skip_input_of_failed_run)) store_position(schedule, position, changes);
  if (succeeded) {
    proto::Schedule::Step& step = *schedule.mutable_steps(static_cast<int>(schedule.step()));
    step.set_runs(step.runs() + 1);
    step.set_skipped_lines((step.reads_all() ? 0 : step.skipped_lines()) + skipped_lines_of(job));
    if (!job.run().totals_folder().empty()) {
      step.mutable_totals()->set_job(job.id());
      step.mutable_totals()->clear_attempts();
      for (size_t task = job.maps(); task < tasks.size(); ++task)
        step.mutable_totals()->add_attempts(tasks[task].done().attempt());
    }
    finish_step(schedule, job.ended_us());
  } else {
    const bool killed = job.state() == proto::Job::KILLED;
    fail_step(schedule, fmt::format("job {} {}{}", job.id(), killed ? "was killed" : "failed: ", job.error()),
              job.ended_us());
  }
  store_schedule(schedule, changes);
  return {};
}

}  // namespace asterism::jobs
