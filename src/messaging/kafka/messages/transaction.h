// Requests about producers and their transactions.
#pragma once

#include "messaging/kafka/messages/common.h"

namespace asterism::kafka {

struct InitProducerIdRequest {
  static constexpr ApiKey api = ApiKey::init_producer_id;
  std::optional<std::string> transactional_id;
  int32_t transaction_timeout_ms = 0;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  void fields(auto& io) {
    io(transactional_id, transaction_timeout_ms);
    if (io.version >= 3) io(producer_id, producer_epoch);
  }
};

struct InitProducerIdResponse {
  static constexpr ApiKey api = ApiKey::init_producer_id;
  int32_t throttle_time_ms = 0;
  Error error = Error::none;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  void fields(auto& io) { io(throttle_time_ms, error, producer_id, producer_epoch); }
};

#define KAFKA_TRANSACTION_APIS(X) X(InitProducerId, 0, 4, 2)

}  // namespace asterism::kafka
