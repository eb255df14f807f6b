// Translates the log's errors into the codes that Kafka's clients see.
#pragma once

#include "messaging/error.h"
#include "messaging/kafka/api.h"

namespace asterism::kafka {

Error code_of(messaging::LogError error);

}  // namespace asterism::kafka
