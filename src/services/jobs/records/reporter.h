// A program's standard error: counters and status in Hadoop Streaming's form, and the end of everything else.
#pragma once

#include <map>

#include "engine/base/bytes.h"

namespace asterism::jobs {

/// By group and name.
using Counters = std::map<std::pair<std::string, std::string>, int64_t>;

inline constexpr size_t counters_max = 120, counter_name_bytes_max = 128, log_bytes_max = 4096;

/// Wraps around instead of overflowing. Counters beyond counters_max are dropped.
void add_counter(Counters& counters, std::string group, std::string name, int64_t amount);

class Reporter {
 public:
  void take(BytesView bytes);
  /// The last log_bytes_max bytes, without counters and status.
  Bytes log() const;

  Counters counters;
  std::string status;

 private:
  bool take_report(BytesView line);
  Bytes line_, log_;
};

}  // namespace asterism::jobs
