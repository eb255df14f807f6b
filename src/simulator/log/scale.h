// A large cluster in the simulator: it forms, stands idle, grows by a tenth under load, and loses a rack for good.
#pragma once

#include <functional>
#include <string>

#include "engine/base/defects.h"
#include "engine/base/time.h"

namespace asterism::simulation {

struct ScaleOptions {
  static constexpr uint32_t nodes_least = 10, nodes_most = 2000;

  uint64_t seed = 1;
  uint32_t nodes = 100;
  Defects defects;
  /// Of this process, which holds all nodes and their disks.
  std::function<uint64_t()> resident_bytes;
  /// Gets a line after each step.
  std::function<void(Duration at, const std::string& line)> tell;
};

struct ScaleResult {
  std::string failure;  // empty where every check passed
  std::string story;    // the last events, where one did not
  uint64_t trace = 0, operations = 0;
  Duration simulated{0};

  // Of the idle cluster. Messages are the requests and replies that a node sends to other nodes in a second.
  double messages_mean = 0, messages_most = 0;
  uint64_t node_bytes = 0;      // of memory, on average
  uint64_t metadata_bytes = 0;  // as a snapshot

  uint32_t joined = 0, died = 0;
  Duration join_time{0}, notice_time{0}, removal_time{0};
};

/// Tables and one topic are in use. A thousand nodes take gigabytes and minutes: see docs/internals/scale.md.
ScaleResult run_scale(const ScaleOptions& options);

}  // namespace asterism::simulation
