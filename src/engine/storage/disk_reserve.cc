#include "engine/storage/disk_reserve.h"

#include <algorithm>

namespace asterism {

constexpr Duration measure_free_every = 200ms;
constexpr uint64_t measure_free_after_bytes = 1 << 20;

uint64_t DiskReserve::bytes() const {
  return std::clamp(known_->most_free_bytes / 8 + opened_bytes_ / 8, bytes_min, bytes_max);
}

void DiskReserve::note_opened(uint64_t bytes) {
  opened_bytes_ += bytes;
  in_use_ = true;
}

uint64_t DiskReserve::free_bytes() {
  if (known_->written_bytes >= measure_free_after_bytes || clock_.now() >= known_->due) measure();
  return known_->free_bytes - std::min(known_->free_bytes, known_->written_bytes);
}

uint64_t DiskReserve::spare_bytes() {
  const uint64_t free = free_bytes();
  return free - std::min(free, bytes());
}

DiskReserve::Level DiskReserve::level() {
  const uint64_t free = free_bytes();
  if (free >= bytes()) return Level::untouched;
  return free >= bytes() / 2 ? Level::touched : Level::half_used;
}

void DiskReserve::measure() {
  if (std::exchange(known_->measuring, true)) return;
  known_->due = clock_.now() + measure_free_every;
  disk_.free_space([known = known_, counted = known_->written_bytes](Result<uint64_t> free) {
    known->measuring = false;
    known->written_bytes -= counted;
    if (!free) return;  // a disk that fails shows in its writes
    known->free_bytes = *free;
    known->most_free_bytes = std::max(known->most_free_bytes, *free);
  });
}

}  // namespace asterism
