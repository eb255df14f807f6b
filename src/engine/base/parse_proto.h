// Generated Protobuf messages from bytes.
#pragma once

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism {

/// Errors: corrupt. Replicas store the error's message, so it must not change.
template <class Proto>
Status parse_into(BytesView bytes, Proto& message) {
  if (message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return {};
  return fail(ErrorCode::corrupt, "a malformed {}", message.GetTypeName());
}

/// Errors: those of parse_into().
template <class Proto>
Result<Proto> parsed(BytesView bytes) {
  Proto message;
  TRY_STATUS(parse_into(bytes, message));
  return message;
}

}  // namespace asterism
