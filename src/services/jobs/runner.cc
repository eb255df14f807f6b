#include "services/jobs/runner.h"

#include <fmt/ranges.h>

#include "services/jobs/tasks/methods.h"

namespace asterism::jobs {

static constexpr Duration tidy_every = 5s;
static constexpr uint64_t task_memory_max = 64 << 20;

Runner::Runner(ServiceContext& context, JobGroup& group)
    : context_(context),
      group_(group),
      slots_(static_cast<uint32_t>(context.settings.number(job_slots).value_or(1))),
      folder_(context, [this] { note_leftovers(); }),
      tasks_(context.executor) {
  Rpc& rpc = context.member.rpc;
  rpc.handle(method::exchange, [this](RpcRequest request) { return finished(exchange(request)); });
  rpc.handle(method::check, [this](RpcRequest request) { return check(std::move(request)); });
  rpc.handle(method::job_cleaned, [this](RpcRequest) {
    tidy_wakeup_.set();
    return finished(Result<Bytes>());
  });
}

void Runner::start() {
  serving_ = true;
  tasks_.spawn(tidy());
}

void Runner::stop() {
  serving_ = false;
  tasks_.cancel();
  attempts_.clear();
}

void Runner::report(MetricsPage& page) const {
  page.gauge("asterism_jobs_tasks_running", "Map and reduce tasks that this node runs.",
             static_cast<double>(attempts_.size()));
  page.counter("asterism_jobs_tasks_total", "Map and reduce tasks that this node has started.", started_total_);
}

Result<Bytes> Runner::exchange(const RpcRequest& request) {
  if (!serving_) return fail(ErrorCode::unavailable, "this node runs no jobs");
  proto::Orders orders;
  if (!orders.ParseFromString(request.payload)) return fail(ErrorCode::invalid_argument, "malformed orders");
  coordinator_ = request.from;
  for (const uint64_t id : orders.drop()) attempts_.erase(id);
  const size_t memory = std::min(task_memory_max, context_.memory_bytes / slots_);
  for (proto::Assignment& assignment : *orders.mutable_start()) {
    const uint64_t id = assignment.attempt().id();
    if (attempts_.size() >= slots_ || attempts_.contains(id)) continue;
    Slot& slot = attempts_.try_emplace(id, context_, folder_, cache_, std::move(assignment), memory).first->second;
    slot.task.spawn(run_attempt(slot.run));
    staged_[slot.run.job().id()] = {staging_user(slot.run.job()), slot.run.job().staging()};
    ++started_total_;
    note_leftovers();
  }
  proto::NodeReport report;
  report.set_slots(slots_);
  for (const auto& [id, slot] : attempts_) *report.add_attempts() = slot.run.report();
  return report.SerializeAsString();
}

Task<void> Runner::run_attempt(AttemptRun& run) {
  co_await run.run();
  context_.member.rpc.send(coordinator_, method::attempt_ended, {});
}

/// As a task would see it: a program in a private directory is not found.
Task<Status> Runner::find_program(std::string name) {
  const Spec spec;
  ProgramOptions options = program_options(
      spec, spec.map, {"/bin/sh", "-c", R"(case $0 in */*) test -x "$0";; *) command -v "$0";; esac)", name});
  options.hidden = hidden_folder(context_);
  const auto ran = co_await run_tool(*context_.programs, std::move(options));
  if (ran) co_return Status();
  if (ran.error().code != ErrorCode::internal) co_return fail(ran.error());
  co_return fail(ErrorCode::invalid_argument, "{} is missing on {}: install it there, or send it with -file ({})", name,
                 context_.member.cluster.name_of(context_.self), ran.error().message);
}

Task<Result<Bytes>> Runner::check(RpcRequest request) {
  if (!serving_) co_return fail(ErrorCode::unavailable, "this node runs no jobs");
  CO_TRY_STATUS(check_programs_allowed(context_));
  for (ByteReader in(request.payload); !in.at_end();) CO_TRY_STATUS(co_await find_program(std::string(in.sized())));
  const Isolation isolation = context_.programs->isolation();
  std::vector<std::string_view> lacking;
  if (!isolation.separation) lacking.emplace_back("a separate user and namespaces");
  if (!isolation.memory) lacking.emplace_back("a limit on the memory of all its processes together");
  if (!isolation.processes) lacking.emplace_back("a limit on processes");
  if (!isolation.cores) lacking.emplace_back("a limit on cores");
  co_return fmt::to_string(fmt::join(lacking, ", "));
}

void Runner::note_leftovers() {
  added_ = true;
  if (!tidying_) tidy_wakeup_.set();
}

Task<void> Runner::tidy() {
  while (true) {
    added_ = false;
    const auto left = co_await remove_ended_jobs();
    tidying_ = left.value_or(true) || added_;
    co_await tidy_wakeup_.wait(tidying_ ? std::optional<Duration>(tidy_every) : std::nullopt);
  }
}

/// Returns whether the node had anything of a job.
Task<Result<bool>> Runner::remove_ended_jobs() {
  CO_TRY(std::set<uint64_t> ended, co_await folder_.jobs());
  const bool has_files = !ended.empty();
  for (const auto& [id, staging] : staged_) ended.insert(id);
  if (ended.empty()) co_return false;
  CO_TRY(const Bytes answer, co_await group_.ask(JobGroup::Question::live));
  ByteReader in(answer);
  ended.erase(ended.upper_bound(in.varint()), ended.end());
  while (!in.at_end()) ended.erase(in.varint());
  std::erase_if(attempts_, [&](const auto& each) { return ended.contains(each.second.run.job().id()); });
  for (const uint64_t id : ended) cache_.forget(id);
  if (has_files && !ended.empty()) CO_TRY_STATUS(co_await folder_.remove_jobs(ended));
  for (const uint64_t id : ended) {
    if (!staged_.contains(id)) continue;
    // An attempt that was cut off from its coordinator may have made the directory again.
    const auto [user, staging] = staged_[id];
    const Status removed = co_await context_.neighbours.files->remove(user, staging);
    if (removed || (removed.error().code != ErrorCode::timeout && removed.error().code != ErrorCode::unavailable))
      staged_.erase(id);
  }
  co_return true;
}

}  // namespace asterism::jobs
