#include "engine/cluster/settings.h"

#include "engine/base/parse_as.h"

namespace asterism {

constexpr std::string_view move_rate = "move_mib_per_second", balancing = "balancer";
constexpr std::string_view clock_tolerance = "clock_tolerance_seconds", stepping_aside = "step_aside";
constexpr std::string_view metric_names = "names_in_metrics";
constexpr uint32_t most_clock_tolerance_seconds = 86'400;

static Status set_number(std::string_view name, std::string_view value, uint32_t most, uint32_t& to) {
  const auto number = parse_as<uint32_t>(value);
  if (!number || *number < 1 || *number > most)
    return fail(ErrorCode::invalid_argument, "{} must be a number from 1 to {}, not '{}'", name, most, value);
  to = *number;
  return {};
}

static Status set_switch(std::string_view name, std::string_view value, bool& to) {
  if (value != "on" && value != "off")
    return fail(ErrorCode::invalid_argument, "{} must be on or off, not '{}'", name, value);
  to = value == "on";
  return {};
}

Status ClusterSettings::set(std::string_view name, std::string_view value) {
  if (name == move_rate) return set_number(name, value, most_move_mib_per_second, move_mib_per_second);
  if (name == clock_tolerance) return set_number(name, value, most_clock_tolerance_seconds, clock_tolerance_seconds);
  if (name == metric_names) return set_switch(name, value, names_in_metrics);
  if (name == strict_access_name) return set_switch(name, value, strict_access);
  if (name == balancing) return set_switch(name, value, balancer);
  if (name == stepping_aside) return set_switch(name, value, step_aside);
  std::string known;
  for (const auto& [each, now] : list()) known += (known.empty() ? "" : ", ") + each;
  return fail(ErrorCode::not_found, "there is no setting '{}': there are {}", name, known);
}

std::map<std::string, std::string> ClusterSettings::list() const {
  return {{std::string(move_rate), std::to_string(move_mib_per_second)},
          {std::string(clock_tolerance), std::to_string(clock_tolerance_seconds)},
          {std::string(stepping_aside), step_aside ? "on" : "off"},
          {std::string(metric_names), names_in_metrics ? "on" : "off"},
          {std::string(balancing), balancer ? "on" : "off"}};
}

}  // namespace asterism
