// Gathers a message that a route gets in parts, because the body of a request has at most 1 MiB.
//
// Each request has {"upload": a number for the message, "size": of the message, "at": where the part begins, "part":
// in base64}. The parts go to one node, in order.
#pragma once

#include "front/service/json_router.h"

namespace asterism::keys {

/// Holds one incomplete message, for a minute at most. The executor must outlive it.
class Upload {
 public:
  static constexpr size_t part_bytes_max = 720 << 10;
  /// The members of a request with a part, and these.
  static std::vector<JsonMember> members_and(std::vector<JsonMember> others);

  Upload(Executor& executor, size_t bytes_max) : executor_(executor), bytes_max_(bytes_max), idle_(executor) {}

  /// The message, if this was its last part. Errors: invalid_argument, too_large; not_found, where the earlier parts
  /// are not here, and the sender must begin again.
  Result<std::optional<Bytes>> add(const JsonCall& call);

 private:
  Executor& executor_;
  const size_t bytes_max_;
  uint64_t number_ = 0;
  Bytes gathered_;
  Timer idle_;
};

}  // namespace asterism::keys
