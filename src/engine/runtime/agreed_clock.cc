#include "engine/runtime/agreed_clock.h"

namespace asterism {

std::optional<WallTime> AgreedClock::agreed() const {
  const int64_t offset_us = agreed_offset_us_;
  if (offset_us == no_offset) return std::nullopt;
  return WallTime{monotonic_us() + offset_us};
}

WallTime AgreedClock::wall_now() const {
  if (is_doubted_) return earliest();
  const WallTime own = machine_.wall_now();
  const std::optional<WallTime> others = agreed();
  return others && differ(own, *others) ? *others : own;
}

bool AgreedClock::is_off() const {
  const std::optional<WallTime> others = agreed();
  return others && differ(machine_.wall_now(), *others);
}

WallTime AgreedClock::earliest() const { return {monotonic_us() + earliest_offset_us_}; }

void AgreedClock::agree(WallTime time, Duration tolerance) {
  tolerance_us_ = tolerance / 1us;
  agreed_offset_us_ = time.us - monotonic_us();
  is_doubted_ = false;
}

void AgreedClock::doubt(WallTime earliest) {
  agreed_offset_us_ = no_offset;
  earliest_offset_us_ = earliest.us - monotonic_us();
  is_doubted_ = true;
}

void AgreedClock::reset() {
  agreed_offset_us_ = no_offset;
  is_doubted_ = false;
}

}  // namespace asterism
