// The table of jobs: the state that a consensus group replicates, and its changes.
#pragma once

#include "engine/base/defects.h"
#include "engine/storage/ordered_map.h"
#include "services/jobs/records/job.pb.h"
#include "services/jobs/records/reporter.h"
#include "services/jobs/records/schedule_table.h"
#include "services/jobs/records/spec.h"

namespace asterism::jobs {

inline constexpr uint32_t table_format = 1;
/// Jobs that have not been cleaned up, and all that are remembered.
inline constexpr size_t live_jobs_max = 32, kept_jobs_max = 200;
/// Of one schedule, so that its runs do not displace all other jobs.
inline constexpr ptrdiff_t kept_runs_max = 10;
/// Of one task, before its job fails.
inline constexpr uint32_t interruptions_max = 100;
/// Ids of recorded attempts that a task keeps: more than the failures and interruptions that end its job.
inline constexpr int recorded_attempts_max = 128;
inline constexpr std::string_view read_counter = "Map input bytes", shuffled_counter = "Map output materialized bytes";
inline constexpr std::string_view skipped_counter = "Bad lines skipped";
inline constexpr std::string_view task_counters = "Map-Reduce Framework", job_counters = "Job Counters";

using CounterList = google::protobuf::RepeatedPtrField<proto::Counter>;
void add_counters(Counters& to, const CounterList& from);
void store_counters(const Counters& from, CounterList& to);

/// "m3", "r0".
std::string task_name(const proto::Job& job, uint32_t task);
Result<Spec> spec_of(const proto::Job& job);
/// Whose permissions apply in the job's staging directory.
std::string staging_user(const proto::Job& job);
/// The file that an attempt writes, if it is a reduce task's or the job has none.
std::string attempt_path(const proto::Job& job, uint64_t attempt);

/// A job until it is cleaned up.
struct LiveJob {
  proto::Job job;
  std::vector<proto::TaskState> tasks;
  std::vector<std::vector<uint32_t>> split_nodes;  // by map task
  bool tasks_done() const {
    return job.reduces() > 0 ? job.reduces_done() == job.reduces() : job.maps_done() == job.maps();
  }
  /// A node reports an ended attempt until an order to drop it arrives. Recording it again would count it twice.
  bool has_recorded(const proto::Attempt& attempt) const;
};

/// All calls can fail with corrupt or io.
class JobTable {
 public:
  /// The map must outlive it.
  JobTable(OrderedMap& map, Defects defects) : map_(map), defects_(std::move(defects)) {}

  /// Returns a number: the job's id for SUBMIT, the id of the directory that counts for SEAL, a schedule's id.
  /// Errors: not_found, already_exists, overloaded, invalid_argument, unsupported.
  Result<uint64_t> apply(const proto::Change& change);
  /// The map was replaced.
  void reload() { live_.reset(); }

  const ScheduleTable& schedules() const { return schedules_; }
  /// Valid until the next change.
  Result<const std::map<uint64_t, LiveJob>*> live();
  Result<uint64_t> last_id() const;
  /// Oldest first.
  Result<std::vector<proto::Job>> jobs() const;
  /// Errors: not_found.
  Result<proto::Job> job(uint64_t id) const;
  Result<proto::Files> files(uint64_t id) const;
  Result<proto::Split> split(uint64_t id, uint32_t task) const;
  Result<std::vector<proto::TaskState>> tasks(const proto::Job& job) const;
  /// Of the task's latest attempt that wrote any.
  Result<Bytes> log(uint64_t id, uint32_t task) const;

 private:
  using Changes = std::vector<OrderedMap::Change>;
  Result<uint64_t> submit(const proto::Change& change, Changes& changes);
  Status make_room(const std::vector<proto::Job>& all, const proto::Job& added, Changes& changes) const;
  Status forget(const proto::Job& job, Changes& changes) const;
  Result<uint64_t> change_job(LiveJob& live, const proto::Change& change, Changes& changes);
  void record(LiveJob& live, const proto::Attempt& attempt, const proto::Change& change, Changes& changes);

  OrderedMap& map_;
  Defects defects_;
  ScheduleTable schedules_{map_, defects_};
  std::optional<std::map<uint64_t, LiveJob>> live_;
};

}  // namespace asterism::jobs
