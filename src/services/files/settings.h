// The settings of files.
#pragma once

#include <chrono>

#include "front/service/service_settings.h"

namespace asterism {

/// How long the trash keeps removed files, ten years at most; 0: there is no trash. The same on every node.
inline constexpr ServiceSetting trash_minutes{
    .name = "trash_minutes", .type = ServiceSetting::Type::number, .standard = "0", .most = 5'256'000};

inline std::chrono::minutes trash_time(const ServiceSettings& settings) {
  return std::chrono::minutes(*settings.number(trash_minutes));
}

}  // namespace asterism
