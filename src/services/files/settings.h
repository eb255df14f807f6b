// The settings of files.
#pragma once

#include <chrono>

#include "front/service/service_settings.h"

namespace asterism {

inline constexpr ServiceSetting trash_minutes{.name = "trash_minutes",
                                              .type = ServiceSetting::Type::number,
                                              .standard = "0",
                                              .most = 5'256'000,  // ten years
                                              .help = "How long the trash keeps removed files; 0: there is no trash"};

inline constexpr ServiceSetting s3_domain{
    .name = "s3_domain", .help = "A domain in lower case. Hosts below it name a bucket, as those below localhost do"};
inline constexpr ServiceSetting s3_upload_minutes{
    .name = "s3_upload_minutes",
    .type = ServiceSetting::Type::number,
    .standard = "1440",
    .least = 1,
    .most = 5'256'000,
    .help = "A multipart upload that gets no part for so long is aborted"};

inline std::chrono::minutes trash_time(const ServiceSettings& settings) {
  return std::chrono::minutes(*settings.number(trash_minutes));
}

}  // namespace asterism
