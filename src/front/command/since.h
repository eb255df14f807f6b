// Points in time as options name them.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace asterism {

/// "90s", "15m", "2h", "3d" before now, or a time. In microseconds since 1970.
std::optional<int64_t> parse_since(std::string_view text, int64_t now_us);

}  // namespace asterism
