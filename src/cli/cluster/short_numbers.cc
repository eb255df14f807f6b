#include "cli/cluster/short_numbers.h"

#include <fmt/format.h>

namespace asterism {

std::string short_amount(double value) {
  if (value < 0.05) return "0";
  if (value < 9.95) return fmt::format("{:.1f}", value);
  for (const char* unit : {"", "k", "M", "G", "T"}) {
    if (value < 999.5) return fmt::format("{:.{}f}{}", value, *unit && value < 9.95 ? 1 : 0, unit);
    value /= 1000;
  }
  return "many";
}

std::string short_bytes(double value) {
  for (const char* unit : {"B", "K", "M", "G", "T"}) {
    if (value < 999.5) return fmt::format("{:.{}f}{}", value, *unit != 'B' && value < 9.95 ? 1 : 0, unit);
    value /= 1024;
  }
  return "many";
}

std::string short_milliseconds(double value) {
  return value < 0.005 ? "0" : value < 9.995 ? fmt::format("{:.2f}", value) : short_amount(value);
}

}  // namespace asterism
