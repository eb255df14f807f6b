// One SCAN over several groups of slots. A cursor begins with a slot, so it names a group. Pure.
#pragma once

#include <optional>
#include <span>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::keys {

struct ScanStep {
  /// `groups` ascend. The error is an error reply.
  static Result<ScanStep> find(BytesView cursor, std::span<const uint32_t> groups);
  /// For the client, from the cursor that `group` has answered.
  Bytes next_cursor(BytesView of_group) const;

  std::optional<uint32_t> group{};  // to ask; none: the scan is over
  std::optional<uint32_t> next_group{};
};

}  // namespace asterism::keys
