// For tests and the fuzzer: a message as a client would read it.
#pragma once

#include "services/queues/openwire/commands.h"

namespace asterism::queues::openwire {

/// The frame, without its size, in which a client sends the message. A dispatch has the same bytes inside it.
inline Bytes frame_of(const JmsMessage& message) {
  constexpr size_t bytes_before = 13, bytes_behind = 4;  // with a null consumer and a null destination
  Bytes dispatch;
  append_dispatch(dispatch, {.consumer = {}, .destination = {}, .message = &message});
  return dispatch.substr(bytes_before, dispatch.size() - bytes_before - bytes_behind);
}

inline MessageKey test_key(int64_t sequence) {
  return {.producer = {.type = Type::producer_id, .connection = "ID:c", .session = 1, .value = 2},
          .sequence = sequence};
}

}  // namespace asterism::queues::openwire
