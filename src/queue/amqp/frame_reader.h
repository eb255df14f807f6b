// Reads the frames of a stream.
#pragma once

#include "gateway/client_input.h"
#include "queue/amqp/wire.h"

namespace asterism::queue::amqp {

// A frame is valid until more is received.

/// None: receive more. Errors: those of Frame::decode.
Result<std::optional<Frame>> take_frame(ClientInput& input);
/// Receives as much as it needs, and passes over heartbeats.
Task<Result<Frame>> next_frame(ClientInput& input);

}  // namespace asterism::queue::amqp
