// Runs a job on a few lines in this process, for `asterism job try`.
#pragma once

#include "computing/tasks/stream.h"

namespace asterism::computing {

/// Of each stage's output.
inline constexpr size_t trial_bytes_max = 64 << 20;

/// Returns the output of a job with at most one reduce task and no combiner. `samples`: the first lines of each
/// input, with its name. Errors: those of a task.
Task<Result<Bytes>> try_job(Programs& programs, Spec spec, std::vector<std::pair<std::string, Bytes>> samples,
                            Reporter& reporter);

}  // namespace asterism::computing
