#include "services/databases/proxy/tcp_settings.h"

#include <algorithm>
#include <charconv>
#include <cmath>

namespace asterism::databases {

namespace {

/// Linux takes no more.
constexpr Duration keepalive_time_max = 32'767s;
constexpr int64_t keepalive_probes_max = 127;
constexpr Duration user_timeout_max = 24 * 24h;

constexpr std::pair<std::string_view, Duration> time_units[] = {{"us", 1us},   {"ms", 1ms}, {"s", 1s},
                                                                {"min", 1min}, {"h", 1h},   {"d", 24h}};

/// How many of the setting's own unit the text means, rounded as PostgreSQL does. 0 if it means nothing.
int64_t count_of(std::string_view text, Duration own_unit) {
  double number = 0;
  const auto [rest, error] = std::from_chars(text.begin(), text.end(), number);
  if (error != std::errc() || !(number > 0)) return 0;
  std::string_view unit_name(rest, text.end());
  unit_name.remove_prefix(std::min(unit_name.size(), unit_name.find_first_not_of(' ')));
  const auto* const named = std::ranges::find(time_units, unit_name, &std::pair<std::string_view, Duration>::first);
  if (!unit_name.empty() && named == std::end(time_units)) return 0;
  const Duration unit = unit_name.empty() ? own_unit : named->second;
  const double count = number * static_cast<double>(unit.count()) / static_cast<double>(own_unit.count());
  return std::llround(std::min<double>(count, INT32_MAX));
}

}  // namespace

TcpSettings TcpSettings::parse(const std::map<std::string, std::string>& values) {
  const auto count = [&](const char* name, Duration unit) {
    const auto found = values.find(name);
    return found == values.end() ? 0 : count_of(found->second, unit);
  };
  TcpSettings settings;
  if (const int64_t seconds = count("tcp_keepalives_idle", 1s))
    settings.keep_alive.idle = std::min<Duration>(seconds * 1s, keepalive_time_max);
  if (const int64_t seconds = count("tcp_keepalives_interval", 1s))
    settings.keep_alive.interval = std::min<Duration>(seconds * 1s, keepalive_time_max);
  if (const int64_t probes = count("tcp_keepalives_count", 1s))
    settings.keep_alive.probes = static_cast<uint32_t>(std::min(probes, keepalive_probes_max));
  settings.user_timeout = std::min<Duration>(count("tcp_user_timeout", 1ms) * 1ms, user_timeout_max);
  return settings;
}

}  // namespace asterism::databases
