// Reads the frames of a stream.
#pragma once

#include "front/clients/client_input.h"
#include "services/queues/amqp/wire.h"

namespace asterism::queues::amqp {

// A frame is valid until more is received.

/// None: receive more. Errors: those of Frame::decode.
Result<std::optional<Frame>> take_frame(ClientInput& input);
/// Receives as much as it needs, and passes over heartbeats.
Task<Result<Frame>> next_frame(ClientInput& input);

}  // namespace asterism::queues::amqp
