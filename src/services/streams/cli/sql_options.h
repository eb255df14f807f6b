// What the command line of `asterism sql` says.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "front/command/cluster_folder.h"
#include "services/streams/cli/sql_client.h"

namespace asterism {

struct SqlOptions {
  std::string data = default_data_folder;
  bool json = false;
  std::vector<std::string> texts;
  std::optional<std::string> file, followed;
  std::string listing;  // "views", or empty
  uint64_t rows = 10'000;
  uint64_t timeout_s = sql_seconds_max;
  // Either of these ends following.
  std::optional<uint64_t> follow_count;
  std::optional<double> follow_s;
};

}  // namespace asterism
