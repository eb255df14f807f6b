#include "services/jobs/schedule_keeper.h"

#include <fmt/ranges.h>

#include "engine/base/utf8.h"
#include "services/jobs/publisher.h"

namespace asterism::jobs {
namespace {

constexpr Duration look_every = 500ms, keeper_pause = 1s;
constexpr size_t schedule_error_bytes_max = 1024;
/// Earlier nodes refuse -count-rewritten.
constexpr FeatureLevel rewritten_input_feature_level = 20;

bool overlap(const std::string& a, const std::string& b) {
  return (a + "/").starts_with(b + "/") || (b + "/").starts_with(a + "/");
}

/// Whether the new part of the step's input would not give the right result.
bool must_read_all(const Spec& spec, const std::vector<std::string>& replaced_directories) {
  return spec.builtin == Builtin::join || std::ranges::any_of(spec.inputs, [&](const Place& input) {
           return input.kind == Place::Kind::table ||
                  std::ranges::any_of(replaced_directories, std::bind_front(overlap, input.text()));
         });
}

/// With its columns: two schedules may fill different ones of a table.
std::string full_text(const Place& place) {
  if (place.columns.empty()) return place.text();
  return fmt::format("{}({})", place.text(), fmt::join(place.columns, ","));
}

/// See Schedule.Step.shape. These words are stored and compared.
std::string shape_of(const Spec& spec, bool reads_all) {
  const std::string output = full_text(spec.output);
  if (reads_all) return "all input into " + output;
  std::vector<std::string> inputs;
  for (const Place& input : spec.inputs) inputs.push_back(full_text(input));
  const std::string way = fmt::format("{} into {}", fmt::join(inputs, ","), output);
  if (!spec.has_totals()) return "new lines of " + way;
  std::string totals = fmt::format("{} of {}; reduce tasks: {}", name_of(spec.builtin), way, spec.reduces.value_or(1));
  if (!spec.keys.empty()) totals += fmt::format("; key columns: {}", spec.keys.size());
  for (const KeyField& field : spec.order_fields)
    totals +=
        fmt::format("; order by '{}': -k{}.{},{}.{}{}{}", spec.key_separator, field.first_field, field.first_character,
                    field.last_field, field.last_character, field.numeric ? "n" : "", field.reverse ? "r" : "");
  return totals;
}

/// The table holds the time of the next step by the clock of an earlier leader, which may have been far ahead.
bool is_due(const proto::Schedule& schedule, WallTime now) {
  const auto wait = std::chrono::microseconds(schedule.due_us() - now.us);
  return wait <= 0s || wait > std::chrono::milliseconds(schedule.every_ms()) + 1min;
}

}  // namespace

Task<Result<Submitted>> add_schedule(ServiceContext& context, JobGroup& group, std::vector<JobRequest> steps) {
  if (steps.empty() || steps.size() > schedule_steps_max)
    co_return fail(ErrorCode::invalid_argument, "a schedule has 1 to {} steps", schedule_steps_max);
  proto::Change change;
  proto::Schedule& schedule = *change.mutable_schedule();
  schedule.set_request(steps[0].request);
  schedule.set_user(steps[0].user);
  schedule.set_owner(steps[0].owner);
  schedule.set_folder(fmt::format("/_schedules/{:08x}-", static_cast<uint32_t>(context.random.next())));
  Submitted added;
  Status checked;
  std::vector<std::string> replaced_directories;
  for (JobRequest& request : steps) {
    CO_TRY(const Spec spec, parse_spec(request.arguments, request.owner));
    if (spec.counts_rewritten) CO_TRY_STATUS(co_await context.member.wait_for_level(rewritten_input_feature_level));
    const bool first = schedule.steps().empty();
    if (first) schedule.set_every_ms(spec.every_ms);
    if (first) schedule.set_id(spec.amends);
    if (spec.every_ms == 0 || spec.every_ms != schedule.every_ms())
      co_return fail(ErrorCode::invalid_argument, "all steps of a schedule need the same -every");
    if (spec.amends != schedule.id())
      co_return fail(ErrorCode::invalid_argument, "all steps of a schedule need the same -amend");
    if (spec.output.kind == Place::Kind::files &&
        std::ranges::count(schedule.steps(), full_text(spec.output), &proto::Schedule::Step::output) > 0)
      co_return fail(ErrorCode::invalid_argument, "two steps write {}", spec.output.name);
    proto::Schedule::Step& step = *schedule.add_steps();
    step.set_name(spec.name);
    step.set_output(full_text(spec.output));
    step.set_reads_all(spec.update || must_read_all(spec, replaced_directories));
    step.set_shape(shape_of(spec, step.reads_all()));
    if (step.reads_all() && !spec.update) request.arguments.emplace_back("-update");
    if (spec.output.kind == Place::Kind::files && (step.reads_all() || spec.has_totals()))
      replaced_directories.push_back(spec.output.name);
    proto::Submission& options = *change.add_steps();
    options.mutable_job()->mutable_arguments()->Add(request.arguments.begin(), request.arguments.end());
    options.mutable_files()->mutable_contents()->Add(request.files.begin(), request.files.end());
    const auto warnings = co_await check_step(context, request, first);
    if (!warnings) {
      checked = fail(warnings.error().code, "{}{}", steps.size() > 1 ? "step " + spec.name + ": " : "",
                     warnings.error().message);
      break;
    }
    added.warnings.insert(added.warnings.end(), warnings->begin(), warnings->end());
  }
  if (checked) {
    const uint64_t amended = schedule.id();
    const auto kind = amended != 0 ? proto::Change::AMEND_SCHEDULE : proto::Change::ADD_SCHEDULE;
    CO_TRY(added.id, co_await group.change(kind, amended, std::move(change)));
    co_return added;
  }
  if (schedule.id() != 0) co_return fail(checked.error());
  // The output may be that of the schedule which this request's first try has added.
  CO_TRY(const auto others, co_await group.schedules());
  for (const proto::Schedule& other : others)
    if (other.request() == schedule.request() && other.user() == schedule.user()) co_return Submitted{other.id()};
  CO_TRY_STATUS(check_outputs_are_free(schedule, others));
  co_return fail(checked.error());
}

ScheduleKeeper::ScheduleKeeper(ServiceContext& context, JobGroup& group)
    : context_(context), group_(group), tasks_(context.executor) {
  tasks_.spawn(run());
}

Task<void> ScheduleKeeper::run() {
  co_await wakeup_.wait();
  while (true) co_await wakeup_.wait(start_due_work() ? std::optional(look_every) : std::nullopt);
}

bool ScheduleKeeper::start_due_work() {
  std::erase_if(work_, [&](const auto& each) { return each.second.size() == 0 || !group_.is_leader(); });
  JobTable* table = group_.table();
  if (table == nullptr) return false;
  const auto schedules = table->schedules().all();
  // A table that cannot be read is replaced by a copy, which wakes this task.
  if (!schedules) return false;
  for (const proto::Schedule& schedule : *schedules) {
    if (!group_.is_leader() || work_.contains(schedule.id())) continue;
    if (!schedule.stopped() && (schedule.job() != 0 || !is_due(schedule, context_.clock.wall_now()))) continue;
    TaskGroup& work = work_.try_emplace(schedule.id(), context_.executor).first->second;
    work.spawn(schedule.stopped() ? wind_up(schedule) : start_step(schedule));
  }
  return !schedules->empty();
}

Task<void> ScheduleKeeper::start_step(proto::Schedule schedule) {
  const Status started = co_await try_step(schedule);
  if (started) co_return wake();
  proto::Change failure;
  failure.set_version(schedule.version());
  failure.set_error(to_utf8(BytesView(started.error().message).substr(0, schedule_error_bytes_max)));
  // The table refuses this if the step's job was submitted after all.
  if (!co_await group_.change(proto::Change::PASS_STEP, schedule.id(), std::move(failure)))
    co_await sleep_for(keeper_pause);
}

Task<Status> ScheduleKeeper::try_step(const proto::Schedule& schedule) {
  const auto permit = co_await planning_.acquire();
  if (group_.table() == nullptr) co_return fail(ErrorCode::not_leader, "the table of jobs has moved");
  // The position may be newer than `schedule`. Then so is the table's version, and it refuses the change.
  CO_TRY(proto::Submission step, group_.table()->schedules().next_step(schedule));
  proto::Change change;
  change.set_version(schedule.version());
  CO_TRY(*change.mutable_submission(), co_await plan_run(context_, group_, schedule, std::move(step)));
  const auto kind = change.submission().has_job() ? proto::Change::SUBMIT : proto::Change::PASS_STEP;
  CO_TRY_STATUS(co_await group_.change(kind, schedule.id(), std::move(change)));
  co_return Status();
}

/// Each call takes the next step: it kills the job, waits until that is cleaned up, or removes the schedule.
Task<void> ScheduleKeeper::wind_up(proto::Schedule schedule) {
  const auto is_live_run = [&](const proto::Job& job) {
    return !job.cleaned() && job.run().schedule() == schedule.id();
  };
  if (schedule.job() != 0) {
    (void)co_await group_.change(proto::Change::KILL, schedule.job());
  } else if (const auto jobs = co_await group_.jobs(); jobs && std::ranges::none_of(*jobs, is_live_run)) {
    const Status removed = co_await context_.neighbours.files->remove("", schedule.folder());
    if (removed || !is_transient(removed.error()))
      (void)co_await group_.change(proto::Change::FORGET_SCHEDULE, schedule.id());
  }
  co_await sleep_for(keeper_pause);
}

}  // namespace asterism::jobs
