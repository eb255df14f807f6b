// Permissions and times as people write them for `hdfs dfs`. Pure.
#pragma once

#include <string_view>

#include "base/result.h"
#include "base/time.h"

namespace asterism {

/// What "750" or "u+x,go=rX" makes of a mode. Errors: invalid_argument.
Result<uint16_t> change_mode(std::string_view change, uint16_t mode, bool is_directory);
/// "20261224:183000", in UTC. Errors: invalid_argument.
Result<WallTime> parse_touch_time(std::string_view text);

}  // namespace asterism
