// The sets of rules that Ethereum's main network went through.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace asterism::ledger {

enum class Revision : uint8_t {
  frontier,
  homestead,
  tangerine_whistle,
  spurious_dragon,
  byzantium,
  constantinople,
  petersburg,
  istanbul,
  berlin,
  london,
  paris,
  shanghai,
  cancun,
  prague,
  osaka,
};
inline constexpr size_t revision_count = static_cast<size_t>(Revision::osaka) + 1;

/// "tangerine_whistle" and so on; the inverse knows no others.
std::string_view to_string(Revision revision);
std::optional<Revision> parse_revision(std::string_view name);

}  // namespace asterism::ledger
