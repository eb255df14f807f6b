// Reads and writes backlogs by AMQP 0-9-1.
#pragma once

#include <memory>

#include "services/queues/amqp/client.h"
#include "services/queues/cli/backlog.h"
#include "services/queues/cli/queue_facts.h"

namespace asterism::queues::moving {

Task<Result<std::unique_ptr<amqp::Client>>> connect_amqp(const BrokerAccess& access, std::string vhost);
/// Discards the messages that are on their way.
Task<Status> close_amqp(amqp::Client& client);

Task<Result<std::unique_ptr<BacklogReader>>> open_amqp_reader(const BrokerAccess& access, const QueueFacts& queue);
Task<Result<std::unique_ptr<BacklogWriter>>> open_amqp_writer(const BrokerAccess& access, const QueueFacts& queue);

}  // namespace asterism::queues::moving
