// Reads and writes backlogs by AMQP 1.0, which passes a message on as it is.
#pragma once

#include <memory>
#include <string>

#include "services/queues/cli/backlog.h"

namespace asterism::queues::moving {

struct Amqp1Queue {
  std::string hostname, address;
};

Task<Result<std::unique_ptr<BacklogReader>>> open_amqp1_reader(const BrokerAccess& access, Amqp1Queue queue);
Task<Result<std::unique_ptr<BacklogWriter>>> open_amqp1_writer(const BrokerAccess& access, Amqp1Queue queue);

}  // namespace asterism::queues::moving
