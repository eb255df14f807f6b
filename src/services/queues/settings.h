// The settings of queues in node.toml.
#pragma once

#include "front/service/service_settings.h"

namespace asterism::queues {

inline constexpr std::string_view rabbitmq_versions[] = {"4.0", "3.13"};
inline constexpr ServiceSetting rabbitmq_version_setting{
    .name = "rabbitmq_version",
    .standard = "4.0",
    .choices = rabbitmq_versions,
    .option = "--rabbitmq-version",
    .help = "The release of RabbitMQ that clients are told; Celery needs 3.13 for tasks with a countdown"};

inline constexpr ServiceSetting activemq_names_setting{
    .name = "activemq_names",
    .type = ServiceSetting::Type::flag,
    .standard = "false",
    .option = "--activemq-names",
    .help = "Whether ActiveMQ's wildcards and virtual topics work on the AMQP port too (false)"};

inline constexpr ServiceSetting queue_groups_setting{
    .name = "queue_groups",
    .type = ServiceSetting::Type::number,
    .standard = "16",
    .least = 16,
    .most = 256,
    .option = "--queue-groups",
    .help = "The least number of groups for queues; more than 16 nodes get more by themselves (16)"};

/// The release of RabbitMQ whose behaviour clients are told to expect.
inline std::string rabbitmq_version(const ServiceSettings& settings) {
  return std::string(settings.text(rabbitmq_version_setting)) + ".0";
}

}  // namespace asterism::queues
