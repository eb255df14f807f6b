// Periodic work that shares its wake-ups.
#pragma once

#include "engine/base/time.h"

namespace asterism {

/// The first multiple of `period` after `now`. Loops that sleep until then wake the core together, and an idle node's
/// processor time goes mostly to waking up. The pause may be next to nothing, so this is for checks that may come
/// early.
constexpr Instant next_multiple(Instant now, Duration period) {
  return {(now.ns / period.count() + 1) * period.count()};
}

}  // namespace asterism
