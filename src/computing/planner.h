// Checks a new job for the errors that can be known beforehand, and divides its input among map tasks.
#pragma once

#include "computing/job_group.h"
#include "gateway/neighbours.h"

namespace asterism::computing {

/// Names that are looked at to find a job's input, and the size of all its splits when they are stored.
inline constexpr size_t input_names_max = 100'000, splits_bytes_max = 8 << 20;
inline constexpr size_t maps_max = 10'000;

struct JobRequest {
  std::string request;  // the same when a client tries again
  std::string user, owner;
  std::vector<std::string> arguments;
  struct File {
    Bytes content;
    bool executable = true;
  };
  std::vector<File> files{};  // in the order of the options
};

struct Submitted {
  uint64_t id = 0;  // 0: the job has -update, and its output is up to date
  std::vector<std::string> warnings{};
};

/// Errors: invalid_argument, already_exists, too_large, unsupported, unauthorized, and transient ones, after which the
/// job may have been started.
Task<Result<Submitted>> submit_job(ServiceContext& context, JobGroup& group, JobRequest request);

/// Up to `lines` first lines of each input, with the name of their file.
Task<Result<std::vector<std::pair<std::string, Bytes>>>> sample_inputs(ServiceContext& context, JobRequest request,
                                                                       size_t lines);

}  // namespace asterism::computing
