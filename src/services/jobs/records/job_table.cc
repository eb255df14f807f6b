#include "services/jobs/records/job_table.h"

#include "services/jobs/records/defects.h"

namespace asterism::jobs {
namespace {

// Keys: "n" the last id; "j" and an id, the job; "d", an id, a kind and a task, its details.
enum class Detail : char { files = 'f', log = 'l', split = 's', task = 't' };

Bytes key_of(char kind, uint64_t id) { return kind + big_endian_of<uint64_t>(id); }

Bytes detail_key(uint64_t id, Detail detail, uint32_t task) {
  Bytes key = key_of('d', id) + std::to_underlying(detail);
  ByteWriter(key).u32_be(task);
  return key;
}

template <class Message>
Result<Message> read_message(const OrderedMap& map, BytesView key, uint64_t id) {
  TRY(const auto stored, map.get(key));
  if (!stored) return fail(ErrorCode::not_found, "there is no job {}", id);
  Message message;
  if (!message.ParseFromString(*stored)) return fail(ErrorCode::corrupt, "a record of job {} is malformed", id);
  return message;
}

void count_skipped(proto::Job& job, uint64_t lines) {
  Counters counters;
  add_counters(counters, job.counters());
  add_counter(counters, std::string(task_counters), std::string(skipped_counter), static_cast<int64_t>(lines));
  store_counters(counters, *job.mutable_counters());
}

void end_job(proto::Job& job, proto::Job::State state, const std::string& error, int64_t now_us) {
  job.set_state(state);
  job.set_error(error);
  job.set_ended_us(now_us);
}

}  // namespace

void add_counters(Counters& to, const CounterList& from) {
  for (const proto::Counter& counter : from) add_counter(to, counter.group(), counter.name(), counter.value());
}

void store_counters(const Counters& from, CounterList& to) {
  to.Clear();
  for (const auto& [key, value] : from) {
    proto::Counter& counter = *to.Add();
    counter.set_group(key.first);
    counter.set_name(key.second);
    counter.set_value(value);
  }
}

std::string task_name(const proto::Job& job, uint32_t task) {
  return task < job.maps() ? fmt::format("m{}", task) : fmt::format("r{}", task - job.maps());
}

Result<Spec> spec_of(const proto::Job& job) {
  return parse_spec({job.arguments().begin(), job.arguments().end()}, job.owner());
}

std::string staging_user(const proto::Job& job) { return job.cluster_stages() ? "" : job.user(); }

std::string attempt_path(const proto::Job& job, uint64_t attempt) {
  return fmt::format("{}/attempt-{:016x}", job.staging(), attempt);
}

bool LiveJob::has_recorded(const proto::Attempt& attempt) const {
  return attempt.task() < tasks.size() && std::ranges::count(tasks[attempt.task()].recorded(), attempt.id()) > 0;
}

Result<uint64_t> JobTable::last_id() const {
  TRY(const auto stored, map_.get("n"));
  return stored ? ByteReader(*stored).varint() : 0;
}

Result<std::vector<proto::Job>> JobTable::jobs() const {
  std::vector<proto::Job> all;
  bool good = true;
  TRY_STATUS(map_.scan("j", "k", [&](BytesView, BytesView value) {
    return good = all.emplace_back().ParseFromArray(value.data(), static_cast<int>(value.size()));
  }));
  if (!good) return fail(ErrorCode::corrupt, "the record of a job is malformed");
  return all;
}

Result<proto::Job> JobTable::job(uint64_t id) const { return read_message<proto::Job>(map_, key_of('j', id), id); }

Result<proto::Files> JobTable::files(uint64_t id) const {
  return read_message<proto::Files>(map_, detail_key(id, Detail::files, 0), id);
}

Result<proto::Split> JobTable::split(uint64_t id, uint32_t task) const {
  return read_message<proto::Split>(map_, detail_key(id, Detail::split, task), id);
}

Result<std::vector<proto::TaskState>> JobTable::tasks(const proto::Job& job) const {
  std::vector<proto::TaskState> all(job.maps() + job.reduces());
  bool good = true;
  const auto take = [&](BytesView key, BytesView value) {
    const auto task = load_big_endian<uint32_t>(key.data() + key.size() - 4);
    return good = task < all.size() && all[task].ParseFromArray(value.data(), static_cast<int>(value.size()));
  };
  TRY_STATUS(map_.scan(detail_key(job.id(), Detail::task, 0), detail_key(job.id(), Detail::task, UINT32_MAX), take));
  if (!good) return fail(ErrorCode::corrupt, "a task of job {} is malformed", job.id());
  return all;
}

Result<Bytes> JobTable::log(uint64_t id, uint32_t task) const {
  TRY(const auto stored, map_.get(detail_key(id, Detail::log, task)));
  return stored.value_or("");
}

Result<const std::map<uint64_t, LiveJob>*> JobTable::live() {
  if (live_) return &*live_;
  std::map<uint64_t, LiveJob> loaded;
  TRY(const auto all, jobs());
  for (const proto::Job& each : all) {
    if (each.cleaned()) continue;
    LiveJob& entry = loaded[each.id()];
    entry.job = each;
    TRY(entry.tasks, tasks(each));
    for (uint32_t task = 0; task < each.maps(); ++task) {
      TRY(const proto::Split input, split(each.id(), task));
      entry.split_nodes.emplace_back(input.nodes().begin(), input.nodes().end());
    }
  }
  return &live_.emplace(std::move(loaded));
}

Result<uint64_t> JobTable::apply(const proto::Change& change) {
  if (change.format() != table_format) return fail(ErrorCode::unsupported, "a change of jobs has an unknown format");
  TRY_STATUS(live());
  Changes changes;
  Result<uint64_t> outcome = 0;
  if (change.kind() == proto::Change::SUBMIT) {
    outcome = submit(change, changes);
  } else if (ScheduleTable::takes(change.kind())) {
    outcome = schedules_.apply(change, changes);
  } else if (const auto found = live_->find(change.job()); found != live_->end()) {
    const proto::Job& job = found->second.job;
    const bool was_running = job.state() == proto::Job::RUNNING;
    outcome = change_job(found->second, change, changes);
    changes.push_back({key_of('j', job.id()), job.SerializeAsString()});
    if (job.has_run() && was_running && job.state() != proto::Job::RUNNING) {
      const Status ended = schedules_.end_run(job, found->second.tasks, changes);
      if (!ended) reload();
      TRY_STATUS(ended);
    }
  } else {
    return fail(ErrorCode::not_found, "job {} does not run", change.job());
  }
  const Status stored = outcome ? map_.apply(changes) : Status();
  if (!stored) reload();
  if (stored && outcome && change.kind() == proto::Change::CLEAN) live_->erase(change.job());
  TRY_STATUS(stored);
  return outcome;
}

Result<uint64_t> JobTable::submit(const proto::Change& change, Changes& changes) {
  const proto::Submission& submission = change.submission();
  proto::Job added = submission.job();
  TRY(const auto all, jobs());
  for (const proto::Job& other : all)
    if (other.request() == added.request() && other.user() == added.user()) return other.id();
  for (const auto& [id, other] : *live_)
    if (other.job.state() == proto::Job::RUNNING && other.job.output() == added.output() && added.output()[0] == '/')
      return fail(ErrorCode::already_exists, "job {} is writing {}", id, added.output());
  if (live_->size() >= live_jobs_max)
    return fail(ErrorCode::overloaded, "{} jobs are running or waiting: try again later", live_jobs_max);
  TRY_STATUS(make_room(all, added, changes));
  TRY(uint64_t id, last_id());
  added.set_id(++id);
  added.set_maps(static_cast<uint32_t>(submission.splits_size()));
  added.set_submitted_us(change.now_us());
  added.mutable_staging()->append(std::to_string(id));
  if (added.has_run()) TRY_STATUS(schedules_.begin_run(added, submission.position(), changes));
  ByteWriter(changes.emplace_back("n", "").value.value()).varint(id);
  changes.push_back({key_of('j', id), added.SerializeAsString()});
  changes.push_back({detail_key(id, Detail::files, 0), submission.files().SerializeAsString()});
  LiveJob& entry = (*live_)[id];
  for (uint32_t task = 0; const proto::Split& input : submission.splits()) {
    changes.push_back({detail_key(id, Detail::split, task++), input.SerializeAsString()});
    entry.split_nodes.emplace_back(input.nodes().begin(), input.nodes().end());
  }
  entry.tasks.resize(added.maps() + added.reduces());
  entry.job = std::move(added);
  return id;
}

Status JobTable::make_room(const std::vector<proto::Job>& all, const proto::Job& added, Changes& changes) const {
  const auto is_earlier_run = [&](const proto::Job& job) {
    return job.cleaned() && job.has_run() && job.run().schedule() == added.run().schedule();
  };
  if (std::ranges::count_if(all, is_earlier_run) >= kept_runs_max)
    return forget(*std::ranges::find_if(all, is_earlier_run), changes);
  return all.size() >= kept_jobs_max ? forget(*std::ranges::find_if(all, &proto::Job::cleaned), changes) : Status();
}

Status JobTable::forget(const proto::Job& job, Changes& changes) const {
  changes.push_back({key_of('j', job.id()), std::nullopt});
  return map_.scan(key_of('d', job.id()), key_of('d', job.id() + 1), [&](BytesView key, BytesView) {
    changes.push_back({Bytes(key), std::nullopt});
    return true;
  });
}

Result<uint64_t> JobTable::change_job(LiveJob& live, const proto::Change& change, Changes& changes) {
  proto::Job& job = live.job;
  if ((job.state() == proto::Job::RUNNING) == (change.kind() == proto::Change::CLEAN))
    return fail(ErrorCode::not_found, "job {} does not run", job.id());
  switch (change.kind()) {
    case proto::Change::RECORD:
      for (const proto::Attempt& attempt : change.attempts())
        if (attempt.task() < live.tasks.size() && job.state() == proto::Job::RUNNING && !live.tasks_done())
          record(live, attempt, change, changes);
      return 0;
    case proto::Change::KILL:
      if (job.sealed() != 0) return fail(ErrorCode::not_found, "job {} has computed its result already", job.id());
      end_job(job, proto::Job::KILLED, "", change.now_us());
      return 0;
    case proto::Change::SEAL:
      if (job.sealed() == 0) job.set_sealed(change.sealed());
      return job.sealed();
    case proto::Change::LOAD:
      if (std::pair(change.loaded_parts(), change.loaded_bytes()) <= std::pair(job.loaded_parts(), job.loaded_bytes()))
        return fail(ErrorCode::not_leader, "another node loads the result of job {}", job.id());
      job.set_loaded_parts(change.loaded_parts());
      job.set_loaded_bytes(change.loaded_bytes());
      if (change.skipped_rows() > 0) count_skipped(job, change.skipped_rows());
      return 0;
    case proto::Change::FINISH:
      // A former coordinator may fail because the present one has moved the files.
      if (change.sealed() == job.sealed())
        end_job(job, change.error().empty() ? proto::Job::SUCCEEDED : proto::Job::FAILED, change.error(),
                change.now_us());
      return 0;
    case proto::Change::CLEAN:
      job.set_cleaned(true);
      for (uint32_t task = 0; task < job.maps(); ++task)
        changes.push_back({detail_key(job.id(), Detail::split, task), std::nullopt});
      return 0;
    default:
      return fail(ErrorCode::unsupported, "a change of jobs has an unknown kind");
  }
}

void JobTable::record(LiveJob& live, const proto::Attempt& attempt, const proto::Change& change, Changes& changes) {
  proto::Job& job = live.job;
  proto::TaskState& task = live.tasks[attempt.task()];
  if (attempt.id() == task.latest_attempt() || attempt.id() == task.done().attempt()) return;
  task.set_latest_attempt(attempt.id());
  if (task.recorded_size() == recorded_attempts_max) task.mutable_recorded()->erase(task.recorded().begin());
  if (change.keeps_ids()) task.add_recorded(attempt.id());
  const auto store = [&](uint32_t number) {
    changes.push_back({detail_key(job.id(), Detail::task, number), live.tasks[number].SerializeAsString()});
  };
  for (const proto::Loss& loss : attempt.losses()) {
    if (loss.task() >= job.maps() || live.tasks[loss.task()].done().attempt() != loss.attempt()) continue;
    for (proto::Copy& copy : *live.tasks[loss.task()].mutable_done()->mutable_copies())
      if (copy.node() == loss.node()) copy.set_lost(true);
    store(loss.task());
  }
  const bool is_map = attempt.task() < job.maps(), succeeded = attempt.outcome() == proto::Attempt::SUCCEEDED;
  const bool wanted = attempt.replaces() == task.done().attempt();
  Counters counters;
  add_counters(counters, job.counters());
  const auto count = [&](std::string_view what) {
    add_counter(counters, std::string(job_counters), fmt::format("{} {} tasks", what, is_map ? "map" : "reduce"), 1);
  };
  count(succeeded ? "Completed" : attempt.outcome() == proto::Attempt::INTERRUPTED ? "Interrupted" : "Failed");
  if (succeeded) {
    task.set_successes(task.successes() + 1);
    if (!task.has_done() || defects_.has(defect::count_attempts_twice)) add_counters(counters, attempt.counters());
  }
  store_counters(counters, *job.mutable_counters());
  if (wanted && !attempt.log().empty())
    changes.push_back({detail_key(job.id(), Detail::log, attempt.task()), attempt.log()});
  if (wanted && succeeded) {
    if (!task.has_done())
      is_map ? job.set_maps_done(job.maps_done() + 1) : job.set_reduces_done(job.reduces_done() + 1);
    if (job.maps_done() == job.maps() && job.mapped_us() == 0) job.set_mapped_us(change.now_us());
    task.mutable_done()->set_attempt(attempt.id());
    *task.mutable_done()->mutable_copies() = attempt.copies();
    task.set_node(attempt.node());
    task.set_milliseconds(attempt.milliseconds());
  } else if (wanted) {
    const bool interrupted = attempt.outcome() == proto::Attempt::INTERRUPTED;
    interrupted ? task.set_interruptions(task.interruptions() + 1) : task.set_failures(task.failures() + 1);
    task.set_failed_node(attempt.node());
    task.set_error(attempt.error());
    if (attempt.outcome() == proto::Attempt::FATAL || task.interruptions() >= interruptions_max ||
        task.failures() >= (is_map ? job.map_attempts() : job.reduce_attempts())) {
      end_job(job, proto::Job::FAILED, fmt::format("task {}: {}", task_name(job, attempt.task()), attempt.error()),
              change.now_us());
      job.set_error_log(attempt.log());
    }
  }
  store(attempt.task());
}

}  // namespace asterism::jobs
