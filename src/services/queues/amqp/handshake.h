// How a connection begins: the protocol's header, the login, its limits and its virtual host.
#pragma once

#include "front/clients/pipeline.h"
#include "services/queues/amqp/frame_reader.h"
#include "services/queues/amqp/refusal.h"
#include "services/queues/broker/broker.h"

namespace asterism::queues::amqp {

struct Agreement {
  std::optional<Principal> user{};
  Bytes vhost{};
  uint16_t channel_max = 0;
  uint32_t frame_max = 0;
  Duration heartbeat{0};      // 0: none
  Bytes client_properties{};  // a field table; empty if it was too large to keep
  // The client's capabilities.
  bool takes_cancels = false, takes_blocked = false;
};

/// The input has the protocol's header. Ends with connection.open-ok. Errors: closed. The client was then told why, if
/// it could be.
Task<Result<Agreement>> shake_hands(Broker& broker, Pipeline& pipeline, ClientInput& input);

void send_close(Pipeline& pipeline, uint16_t channel, const Refusal& refusal, MethodId cause);

}  // namespace asterism::queues::amqp
