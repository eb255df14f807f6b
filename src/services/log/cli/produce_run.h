// asterism produce: lines as records of a topic.
#pragma once

#include "services/log/cli/log_access.h"

namespace asterism {

struct ProduceOptions : LogAccessOptions {
  std::string topic, file, format, key_separator;
  bool json = false;
};

Status run_produce(ProduceOptions options);

}  // namespace asterism
