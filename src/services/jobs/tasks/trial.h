// Runs a job on a few lines in this process, for `asterism job try`.
#pragma once

#include "services/jobs/records/job.pb.h"
#include "services/jobs/tasks/stream.h"

namespace asterism::jobs {

/// Of each stage's output.
inline constexpr size_t trial_bytes_max = 64 << 20;

/// The first lines of a job's inputs.
struct Samples {
  proto::Files files;  // with the headers only
  std::vector<std::pair<proto::Piece, Bytes>> pieces;
};

/// Returns the output that the job would have with at most one reduce task. Each piece gets a mapper of its own.
/// The paths of the job's files must be absolute ones of this machine. Errors: those of a task.
Task<Result<Bytes>> try_job(Programs& programs, Spec spec, std::string user, Samples samples, Reporter& reporter);

}  // namespace asterism::jobs
