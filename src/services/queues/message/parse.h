// Protobuf messages from bytes. Pure.
#pragma once

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::queues {

/// Errors: corrupt.
template <class Proto>
Result<Proto> parsed(BytesView bytes) {
  Proto proto;
  if (proto.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return proto;
  return fail(ErrorCode::corrupt, "a malformed {}", proto.GetTypeName());
}

}  // namespace asterism::queues
