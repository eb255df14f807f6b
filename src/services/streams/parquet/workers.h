// A node's pool of worker processes, which start on demand and end after an idle time.
#pragma once

#include <functional>

#include "engine/ports/programs.h"
#include "engine/runtime/task_group.h"
#include "services/streams/parquet/parquet.pb.h"

namespace asterism::streams::parquet {

/// Used by one core. The caller bounds how many jobs run at once.
class Workers {
 public:
  static constexpr uint64_t memory_bytes = 1 << 30;
  static constexpr Duration idle_limit = 20s;

  /// Answers a worker's call. An error ends the job.
  using Serve = std::function<Task<Result<Bytes>>(wire::Call)>;

  /// `programs` may be null, as in the simulator.
  Workers(Executor& executor, Programs* programs) : programs_(programs), reaper_(executor) {}

  /// Destroying the task kills the worker. Errors: those of `serve`; unsupported (no library); io (the process ended).
  Task<Result<wire::Outcome>> run(wire::Job job, Serve serve);
  void stop();

 private:
  struct Idle {
    std::unique_ptr<Program> program;
    Instant until;
  };

  Task<Result<std::unique_ptr<Program>>> begin(Bytes job);
  Task<void> end_idle_workers();

  Programs* const programs_;
  std::vector<Idle> idle_;  // the longest idle first
  TaskGroup reaper_;
};

}  // namespace asterism::streams::parquet
