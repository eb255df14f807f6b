// Retentions and legal holds, which keep a version from being deleted. Both are attributes of the version
// (object_attributes.h). Pure.
//
// A retention is its mode in one byte and its end in microseconds, big-endian. A legal hold is "ON" or "OFF".
#pragma once

#include "services/files/names.h"

namespace asterism::flat {

struct Retention {
  enum class Mode : uint8_t { none = 0, governance = 1, compliance = 2 };

  Mode mode = Mode::none;
  WallTime until{};

  static Retention of(const Names::Attributes& attributes);
  /// Returns no bytes if the mode is `none`.
  Bytes encode() const;
  /// Whether nothing stops the request's sender from ending the retention.
  bool is_over(WallTime now, bool bypasses_governance) const;
  /// Whether `next` may replace this retention. Until a retention is over, it can only be extended in the same mode.
  bool may_become(const Retention& next, WallTime now, bool bypasses_governance) const;
  bool operator==(const Retention&) const = default;
};

inline constexpr std::string_view hold_on = "ON", hold_off = "OFF";

bool is_locked(const Names::Attributes& attributes, WallTime now, bool bypasses_governance);

}  // namespace asterism::flat
