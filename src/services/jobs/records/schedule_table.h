// The schedules in the table of jobs: what each has read, and which step is next. See docs/internals/schedules.md.
#pragma once

#include "engine/base/defects.h"
#include "engine/storage/ordered_map.h"
#include "services/jobs/records/job.pb.h"

namespace asterism::jobs {

inline constexpr size_t schedules_max = 64, schedule_steps_max = 32;

/// The directory of the totals that one job writes, and the file of one of its reduce attempts.
std::string totals_path(const proto::ScheduledRun& run, uint64_t job);
std::string totals_path(const proto::ScheduledRun& run, uint64_t job, uint64_t attempt);

/// Errors: already_exists if one of the `others` writes a table or directory of the schedule.
Status check_outputs_are_free(const proto::Schedule& schedule, const std::vector<proto::Schedule>& others);

/// A part of JobTable, which writes the changes that these calls add, together with its own.
/// All calls can fail with corrupt or io.
class ScheduleTable {
 public:
  using Changes = std::vector<OrderedMap::Change>;

  /// The map must outlive it.
  ScheduleTable(const OrderedMap& map, Defects defects) : map_(map), defects_(std::move(defects)) {}

  static bool takes(proto::Change::Kind kind);
  /// Returns the schedule's id. Errors: already_exists, too_large, invalid_argument; not_found, also if the schedule
  /// has moved on since the change was planned.
  Result<uint64_t> apply(const proto::Change& change, Changes& changes) const;
  /// The job of a step is being submitted, and gets its write_us. Errors: not_found, as above.
  Status begin_run(proto::Job& job, const proto::Position& position, Changes& changes) const;
  /// That job has ended. Only if it has succeeded, its position and totals become those of the step.
  Status end_run(const proto::Job& job, const std::vector<proto::TaskState>& tasks, Changes& changes) const;

  /// Oldest first.
  Result<std::vector<proto::Schedule>> all() const;
  /// The arguments, files and position of the schedule's next step.
  Result<proto::Submission> next_step(const proto::Schedule& schedule) const;
  /// What RESTORE_SCHEDULE takes: the schedule as it is between two runs. Errors: not_found, also if it is stopped.
  Result<proto::Change> whole(uint64_t id) const;

 private:
  Result<proto::Schedule> find(uint64_t id) const;
  Result<proto::Schedule> find_waiting(uint64_t id, uint64_t version) const;
  Result<uint64_t> add(const proto::Change& change, Changes& changes) const;
  Status amend(const proto::Change& change, Changes& changes) const;
  Status pass(const proto::Change& change, Changes& changes) const;

  const OrderedMap& map_;
  Defects defects_;
};

}  // namespace asterism::jobs
