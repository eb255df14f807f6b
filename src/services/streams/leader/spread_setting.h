// The setting for how large a backlog must be before a partition's own node computes it for the topic's views.
#pragma once

#include "front/service/service_settings.h"

namespace asterism::streams {

inline constexpr ServiceSetting spread_backlog{
    .name = "spread_backlog",
    .type = ServiceSetting::Type::number,
    .standard = "2048",
    .option = "--spread-backlog",
    .help = "Unread records of a partition from which its own node computes them for views; 0 is never (2048)"};

}  // namespace asterism::streams
