#include "services/jobs/coordinator.h"

#include "services/jobs/publisher.h"
#include "services/jobs/records/holders.h"
#include "services/jobs/tasks/methods.h"

namespace asterism::jobs {

static constexpr Duration round_every = 200ms, exchange_limit = 2s, rest_time = 1s;
/// The attempts of a node that is up and has not answered for so long are started elsewhere.
static constexpr Duration silence_limit = 10s;

Coordinator::Coordinator(ServiceContext& context, JobGroup& group)
    : context_(context), group_(group), tasks_(context.executor) {
  context.member.rpc.handle(method::attempt_ended, [this](RpcRequest request) {
    with_ended_attempts_.insert(request.from);
    wake();
    return finished(Result<Bytes>());
  });
  tasks_.spawn(run());
}

/// Null if there are none on this node.
const std::map<uint64_t, LiveJob>* Coordinator::live_jobs() const {
  JobTable* table = group_.table();
  const auto* jobs = table != nullptr ? table->live().value_or(nullptr) : nullptr;
  return jobs != nullptr && !jobs->empty() ? jobs : nullptr;
}

Task<void> Coordinator::run() {
  co_await wakeup_.wait();
  while (true) {
    // The question completes when this replica has all that was recorded before.
    if (live_jobs() != nullptr && group_.is_leader() && co_await group_.ask(JobGroup::Question::live))
      co_await coordinate();
    work_.clear();
    reports_.clear();
    orders_.clear();
    co_await wakeup_.wait(live_jobs() != nullptr ? std::optional(round_every) : std::nullopt);
  }
}

/// Between the rounds that ask all nodes, only those with orders or news are asked. Otherwise each task would cost a
/// request to every node.
Task<void> Coordinator::coordinate() {
  for (Instant next_full_round = context_.executor.now();;) {
    const bool asks_all = context_.executor.now() >= next_full_round;
    if (asks_all) next_full_round = context_.executor.now() + round_every;
    TaskGroup asking(context_.executor);
    std::erase_if(reports_, [this](const auto& each) { return !context_.member.cluster.node({each.first}); });
    for (const NodeInfo* node : context_.member.cluster.nodes_and_joiners())
      if (asks_all || orders_.contains(node->id.value) || with_ended_attempts_.contains(node->id))
        asking.spawn(exchange(node->id));
    with_ended_attempts_.clear();
    co_await asking.join();
    orders_.clear();
    const bool recorded = (co_await record_ends()).has_value();
    const auto* jobs = live_jobs();
    if (!group_.is_leader()) co_return;
    if (jobs == nullptr) co_return announce_cleaning();
    if (recorded) decide(*jobs);
    if (orders_.empty()) co_await wakeup_.wait(next_full_round - context_.executor.now());
  }
}

Task<void> Coordinator::exchange(NodeId node) {
  const Instant now = context_.executor.now();
  if (context_.member.liveness.up(node)) {
    const auto answer = co_await context_.member.rpc.call(
        node, method::exchange, orders_[node.value].SerializeAsString(), now + exchange_limit);
    if (proto::NodeReport report; answer && report.ParseFromString(*answer)) {
      reports_[node.value] = std::move(report);
      answered_[node.value] = now;
      co_return;
    }
    if (reports_.contains(node.value) && now < answered_[node.value] + silence_limit) {
      reports_[node.value].set_slots(0);
      co_return;
    }
  }
  reports_.erase(node.value);
}

Task<Status> Coordinator::record_ends() {
  std::map<uint64_t, proto::Change> changes;
  const auto is_recorded = [jobs = live_jobs()](const proto::Attempt& attempt) {
    return jobs != nullptr && jobs->contains(attempt.job()) && jobs->at(attempt.job()).has_recorded(attempt);
  };
  for (const auto& [node, report] : reports_)
    for (const proto::Attempt& attempt : report.attempts())
      if (attempt.outcome() != proto::Attempt::RUNNING && !is_recorded(attempt))
        *changes[attempt.job()].add_attempts() = attempt;
  for (auto& [job, change] : changes) {
    change.set_keeps_ids(true);
    const auto recorded = co_await group_.change(proto::Change::RECORD, job, change);
    if (!recorded && recorded.error().code != ErrorCode::not_found) co_return fail(recorded.error());
    for (const proto::Attempt& attempt : change.attempts()) {
      if (attempt.outcome() != proto::Attempt::INTERRUPTED) continue;
      context_.log.info("a task of job {} was interrupted: {}", job, attempt.error());
      work_.try_emplace(job, context_.executor).first->second.resting[attempt.task()] =
          context_.executor.now() + rest_time;
    }
  }
  co_return Status();
}

void Coordinator::decide(const std::map<uint64_t, LiveJob>& jobs) {
  if (std::erase_if(work_, [&](const auto& each) { return !jobs.contains(each.first); }) > 0) announce_cleaning();
  const uint64_t last_id = group_.table()->last_id().value_or(0);
  std::map<uint64_t, size_t> load;  // attempts by job, including those that are dropped now
  for (auto& [node, report] : reports_) {
    auto& attempts = *report.mutable_attempts();
    for (auto attempt = attempts.begin(); attempt != attempts.end();) {
      ++load[attempt->job()];
      const auto live = jobs.find(attempt->job());
      const bool over = live == jobs.end() ? attempt->job() <= last_id : is_obsolete(live->second, *attempt);
      if (!over && attempt->outcome() == proto::Attempt::RUNNING) {
        ++attempt;
        continue;
      }
      orders_[node].add_drop(attempt->id());
      attempt = attempts.erase(attempt);
    }
  }
  std::set<std::pair<size_t, uint64_t>> hungry;  // the job with the fewest attempts gets the next slot
  for (const auto& [id, live] : jobs) {
    Work& work = work_.try_emplace(id, context_.executor).first->second;
    if (live.job.state() != proto::Job::RUNNING) {
      if (!std::exchange(work.cleaning, true)) work.task.cancel();
      if (work.task.size() == 0 && load[id] == 0) work.task.spawn(clean(live.job));
    } else if (!live.tasks_done()) {
      hungry.emplace(load[id], id);
    } else if (work.task.size() == 0) {
      work.task.spawn(finish(live));
    }
  }
  while (!hungry.empty()) {
    const auto [attempts, id] = hungry.extract(hungry.begin()).value();
    if (start_tasks(jobs.at(id), work_.at(id))) hungry.emplace(attempts + 1, id);
  }
}

bool Coordinator::start_tasks(const LiveJob& live, Work& work) {
  if (!work.spec) work.spec = spec_of(live.job).value_or(Spec());
  std::set<uint32_t> resting;
  for (const auto& [task, until] : work.resting)
    if (context_.executor.now() < until) resting.insert(task);
  for (const proto::Attempt& attempt : schedule(live, *work.spec, resting, 1, reports_)) {
    auto assignment = assign(live, attempt);
    if (!assignment) {
      context_.log.warning("a task of job {} cannot start: {}", live.job.id(), assignment.error().message);
      return false;
    }
    reports_[attempt.node()].mutable_attempts()->rbegin()->set_id(assignment->attempt().id());
    *orders_[attempt.node()].add_start() = std::move(*assignment);
    return true;
  }
  return false;
}

Result<proto::Assignment> Coordinator::assign(const LiveJob& live, const proto::Attempt& attempt) const {
  const proto::Job& job = live.job;
  const proto::TaskState& task = live.tasks[attempt.task()];
  proto::Assignment assignment;
  *assignment.mutable_attempt() = attempt;
  assignment.mutable_attempt()->set_id(context_.random.next() | 1);
  *assignment.mutable_job() = job;
  assignment.set_number(task.failures() + task.interruptions() + task.successes());
  TRY(*assignment.mutable_files(), group_.table()->files(job.id()));
  if (attempt.task() >= job.maps()) {
    for (uint32_t map = 0; map < job.maps(); ++map) *assignment.add_inputs() = live.tasks[map].done();
    return assignment;
  }
  TRY(*assignment.mutable_split(), group_.table()->split(job.id(), attempt.task()));
  std::vector<Holder> able;
  for (const auto& [node, report] : reports_) {
    const NodeInfo* info = context_.member.cluster.node({node});
    if (report.slots() > 0)
      able.push_back({{node}, info != nullptr ? machine_of(info->id, info->place) : NodeId{node}});
  }
  for (const Holder& holder : choose_holders(able, job.id(), job.reduces())) assignment.add_holders(holder.node.value);
  return assignment;
}

void Coordinator::announce_cleaning() {
  for (const auto& [node, report] : reports_) context_.member.rpc.send({node}, method::job_cleaned, {});
}

Task<void> Coordinator::finish(LiveJob live) {
  const uint64_t id = live.job.id();
  const Status done = co_await publish(context_, group_, std::move(live));
  if (done) co_return;
  context_.log.info("the output of job {} is not written yet: {}", id, done.error().message);
  co_await sleep_for(rest_time);
}

Task<void> Coordinator::clean(proto::Job job) {
  std::vector<std::pair<std::string, std::string>> leftovers{{staging_user(job), job.staging()}};
  if (const proto::ScheduledRun& run = job.run(); !run.totals_folder().empty())
    leftovers.emplace_back("", totals_path(run, job.state() == proto::Job::SUCCEEDED ? run.earlier().job() : job.id()));
  for (const auto& [user, path] : leftovers) {
    const Status removed = co_await context_.neighbours.files->remove(user, path);
    if (!removed && is_transient(removed.error())) co_return co_await sleep_for(rest_time);
  }
  (void)co_await group_.change(proto::Change::CLEAN, job.id());
}

}  // namespace asterism::jobs
