// Translates the log's errors into the codes that Kafka's clients see.
#pragma once

#include "services/log/error.h"
#include "services/log/kafka/messages/api.h"

namespace asterism::kafka {

Error code_of(log::LogError error);

}  // namespace asterism::kafka
