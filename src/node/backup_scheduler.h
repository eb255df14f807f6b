// Runs the schedule of backups (docs/internals/backups.md#the-schedule). The metadata's leader gives a run to one node.
#pragma once

#include <boost/json/object.hpp>

#include "engine/base/metrics.h"
#include "engine/cluster/health.h"
#include "engine/ports/programs.h"
#include "node/backup_schedule.h"

namespace asterism {

/// Used by one core. Without a schedule it sets no timer. Nothing that it reports has the schedule's variables.
class BackupScheduler {
 public:
  /// Registers its metadata section. The member must outlive it.
  explicit BackupScheduler(Member& member);

  /// Once the node serves HTTP, through which a run reads. The programs must live until stop().
  void start(Programs& programs, std::string node_folder);
  /// Kills the process of a run.
  void stop() { tasks_.cancel(); }

  /// Errors of both: those of the section and of MetadataService::propose; unsupported below the feature level.
  Task<Status> set(BackupSchedule schedule);
  Task<Status> remove();

  /// The schedule and its runs, with a `summary` in words. Empty without a schedule.
  boost::json::object describe() const;
  /// A warning if the last run has failed, or else if a complete backup is overdue.
  std::optional<Problem> problem() const;
  void report(MetricsPage& page) const;

 private:
  const std::optional<ScheduleState>& state() const { return section_.state(); }
  WallTime now() const { return member_.ports.clock.wall_now(); }
  Task<Status> propose(Bytes command);
  std::vector<NodeId> fit_nodes() const;
  std::optional<Bytes> leader_command() const;
  Task<void> assign_runs();
  bool is_own_run() const;
  bool is_at(uint64_t version) const { return state() && state()->version == version; }
  Task<void> take_own_runs(Programs& programs);
  Task<void> take_run(Programs& programs);
  std::string latest_backup_words() const;
  boost::json::value describe_run(const std::optional<ScheduledRun>& run) const;

  Member& member_;
  const Log log_;
  BackupScheduleSection section_;
  std::string node_folder_;
  TaskGroup tasks_;
};

}  // namespace asterism
