#include "services/queues/amqp/frame_reader.h"

namespace asterism::queues::amqp {

Result<std::optional<Frame>> take_frame(ClientInput& input) {
  TRY(const std::optional<Frame> frame, Frame::decode(input.rest(), frame_bytes_max));
  if (frame) input.take(frame->size());
  return frame;
}

Task<Result<Frame>> next_frame(ClientInput& input) {
  while (true) {
    CO_TRY(const std::optional<Frame> frame, take_frame(input));
    if (!frame) CO_TRY_STATUS(co_await input.receive());
    if (frame && frame->type != FrameType::heartbeat) co_return *frame;
  }
}

}  // namespace asterism::queues::amqp
