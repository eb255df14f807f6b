// asterism consume: the records of a topic as lines.
#pragma once

#include "services/log/cli/log_access.h"

namespace asterism {

struct ConsumeOptions : LogAccessOptions {
  std::string topic, from = "start";
  std::optional<std::string> key;
  std::optional<uint32_t> partition;
  uint64_t count = UINT64_MAX;
  bool follow = false, json = false;
};

Status run_consume(const ConsumeOptions& options);

}  // namespace asterism
