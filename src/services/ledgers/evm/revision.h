// The sets of rules that Ethereum's main network went through.
#pragma once

#include <cstdint>
#include <string_view>

namespace asterism::ledgers {

/// Imported blocks store these numbers.
enum class Revision : uint8_t {
  frontier = 0,
  homestead = 1,
  tangerine_whistle = 2,
  spurious_dragon = 3,
  byzantium = 4,
  constantinople = 5,
  petersburg = 6,
  istanbul = 7,
  berlin = 8,
  london = 9,
  paris = 10,
  shanghai = 11,
  cancun = 12,
  prague = 13,
  osaka = 14,
};
inline constexpr size_t revision_count = static_cast<size_t>(Revision::osaka) + 1;

/// "tangerine_whistle" and so on.
std::string_view to_string(Revision revision);

}  // namespace asterism::ledgers
