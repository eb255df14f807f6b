#include "front/service/service_settings.h"

#include <algorithm>

#include "engine/base/parse_as.h"

namespace asterism {

std::string_view ServiceSettings::text(const ServiceSetting& setting) const {
  const auto found = values_.find(setting.name);
  return found == values_.end() ? setting.standard : std::string_view(found->second);
}

std::optional<uint64_t> ServiceSettings::number(const ServiceSetting& setting) const {
  return parse_as<uint64_t>(text(setting));
}

void ServiceSettings::set(const ServiceSetting& setting, std::string_view value) {
  if (value == setting.standard)
    values_.erase(setting.name);
  else
    values_[setting.name] = value;
}

Status ServiceSettings::check(const ServiceSetting& setting) const {
  if (!is_set(setting)) return {};
  if (setting.needs != nullptr && !is_set(*setting.needs))
    return fail(ErrorCode::invalid_argument, "{} needs {}", setting.name, setting.needs->name);
  if (setting.type == ServiceSetting::Type::number) {
    if (const auto value = number(setting); value && *value >= setting.least && *value <= setting.most) return {};
    return fail(ErrorCode::invalid_argument, "{} must be a number from {} to {}", setting.name, setting.least,
                setting.most);
  }
  const std::string_view value = text(setting);
  if (setting.type == ServiceSetting::Type::flag && value != "true" && value != "false")
    return fail(ErrorCode::invalid_argument, "{} must be true or false", setting.name);
  if (value.size() > text_bytes_max)
    return fail(ErrorCode::invalid_argument, "{} must have at most {} bytes", setting.name, text_bytes_max);
  if (!setting.choices.empty() && std::ranges::find(setting.choices, value) == setting.choices.end())
    return fail(ErrorCode::invalid_argument, "{} '{}' must be {}", setting.name, value,
                fmt::join(setting.choices, " or "));
  if (const Status good = setting.check != nullptr ? setting.check(value) : Status(); !good)
    return fail(ErrorCode::invalid_argument, "{}: {}", setting.name, good.error().message);
  return {};
}

}  // namespace asterism
