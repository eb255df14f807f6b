// One run: a cluster, its load and its faults from one seed.
#pragma once

#include <optional>

#include "engine/base/defects.h"
#include "engine/base/log.h"
#include "engine/base/time.h"

namespace asterism::simulation {

class SimulatedCluster;
class Verdict;

struct RunOptions {
  uint64_t seed = 1;
  std::optional<uint32_t> nodes;  // 3 to 9; the seed decides where there is none
  Duration faults_for = std::chrono::seconds(15);
  /// The service whose workload runs beside that of tables. Empty: that of a planted bug, or else the seed chooses
  /// several.
  std::string service;
  Defects defects;
  LogLevel log_level = LogLevel::info;
};

struct RunResult {
  uint64_t seed = 0;
  uint64_t trace = 0;       // equal for equal seeds in one binary
  std::string failure;      // empty where every check passed
  uint64_t operations = 0;  // requests that were answered
  uint64_t refused = 0;     // of those: certainly not done
  uint64_t unknown = 0;     // of those: not answered in time
  uint64_t purged = 0;      // rows and partitions of which deletions were forgotten
  uint64_t faults = 0;
  std::string fault_summary;
  Duration simulated{0};
  uint32_t nodes = 0;
  std::string story;  // what happened, line by line

  bool ok() const { return failure.empty(); }
};

/// Has the seed, the failure, the trace, the faults, the time and the story. After a failure, the story ends with the
/// nodes' states.
RunResult result_of(SimulatedCluster& cluster, const Verdict& verdict, uint64_t seed);

/// Takes about as much memory as the cluster's data, and no real time but that of computing.
RunResult run_cluster(const RunOptions& options);

}  // namespace asterism::simulation
