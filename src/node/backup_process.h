// One scheduled backup: `asterism backup` as a child of the node, so that it cannot hold up or end the node.
#pragma once

#include "engine/base/log.h"
#include "engine/ports/programs.h"
#include "engine/runtime/task.h"
#include "node/backup_schedule.h"

namespace asterism {

/// All must outlive the task.
struct BackupProcessPorts {
  Executor& executor;
  Programs& programs;
  const std::string& node_folder;
  const Log& log;  // gets the backup's notes
};

/// A process that takes longer is killed.
inline constexpr Duration backup_process_limit = 48h;

/// Returns `run` with the number and the bytes of the complete backup. Destroying the task kills the process. Errors:
/// the process's own words, of ScheduledRun::error_bytes_max bytes at most.
Task<Result<ScheduledRun>> run_backup_process(BackupProcessPorts ports, BackupSchedule schedule, ScheduledRun run);

}  // namespace asterism
