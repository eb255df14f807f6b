// The settings of SNS in node.toml.
#pragma once

#include "front/service/service_settings.h"
#include "services/queues/aws/allowed_hosts.h"

namespace asterism::queues::aws {

inline constexpr ServiceSetting sns_hosts_setting{
    .name = "sns_hosts",
    .check = check_allowed_hosts,
    .reaches_outside = true,
    .option = "--sns-hosts",
    .help = "Where HTTP subscribers of SNS may be: HOST, HOST:PORT or *.DOMAIN, with commas (none)"};

}  // namespace asterism::queues::aws
