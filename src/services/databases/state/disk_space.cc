#include "services/databases/state/disk_space.h"

#include <algorithm>

namespace asterism::databases {

/// A bulk statement is stopped with a backlog of about 10 MiB, which a node stores four times.
static constexpr uint64_t reserve_bytes_min = 128 << 20;
static constexpr uint64_t filled_bytes_per_ms_max = 2 << 20;
static constexpr Duration look_pause_least = 20ms, look_pause_most = 1s;
static constexpr uint64_t freed_bytes_min = 8 << 20;

uint64_t DiskSpace::limit_of(Fullness fullness) const {
  constexpr uint64_t eighths[] = {0, 16, 10, 8, 4, 1};
  return reserve_bytes / 8 * eighths[static_cast<size_t>(fullness)];
}

DiskSpace DiskSpace::after(uint64_t bytes) const {
  return {.node = node, .free_bytes = free_bytes - std::min(free_bytes, bytes), .reserve_bytes = reserve_bytes};
}

Duration DiskSpace::look_pause() const {
  const uint64_t safe_ms = room_until(Fullness::nearly_full) / filled_bytes_per_ms_max;
  return std::max<Duration>(look_pause_least, std::min<uint64_t>(safe_ms, look_pause_most / 1ms) * 1ms);
}

uint64_t reserve_for_databases(uint64_t engine_reserve_bytes) {
  return std::max(reserve_bytes_min, 2 * engine_reserve_bytes);
}

bool is_small_disk(uint64_t engine_reserve_bytes) {
  constexpr uint64_t full_reserve_bytes = 1 << 30;
  return reserve_for_databases(engine_reserve_bytes) < full_reserve_bytes;
}

DiskSpace deciding_disk(DiskSpace own, std::vector<DiskSpace> others, size_t needed) {
  const auto margin = [](const DiskSpace& disk) {
    return static_cast<int64_t>(disk.free_bytes) - static_cast<int64_t>(disk.reserve_bytes);
  };
  std::ranges::sort(others, std::greater(), margin);
  others.resize(std::min(others.size(), needed));
  return !others.empty() && margin(others.back()) < margin(own) ? others.back() : own;
}

bool refuses_writes(const DiskSpace& deciding, bool has_refused) {
  return deciding.is(has_refused ? Fullness::tight : Fullness::nearly_full);
}

uint64_t room_for_base(const DiskSpace& deciding, bool is_refusing, bool is_freeing) {
  if (is_refusing) return deciding.room_until(Fullness::critical);
  return deciding.room_until(is_freeing ? Fullness::nearly_full : Fullness::tight);
}

uint64_t expected_base_bytes(const Instance& instance, uint64_t data_bytes) {
  if (instance.bases().empty()) return data_bytes;
  const proto::Base& newest = *instance.bases().rbegin();
  const double ratio = static_cast<double>(newest.bytes()) / static_cast<double>(newest.data_bytes() + 1);
  return static_cast<uint64_t>(std::min(ratio, 1.0) * static_cast<double>(data_bytes));
}

bool does_base_free_space(const Instance& instance, uint64_t data_bytes, uint64_t room_bytes) {
  if (instance.bases_size() != 1) return false;
  // The WAL that a slot needs would stay.
  const uint64_t kept_from = instance.slots_start() != 0 ? instance.slots_start() : instance.wal_end();
  const uint64_t stored = instance.bases(0).bytes() + kept_from - std::min(kept_from, instance.wal_start());
  const uint64_t expected = expected_base_bytes(instance, data_bytes);
  return expected < room_bytes && stored > expected + std::max(freed_bytes_min, expected / 4);
}

}  // namespace asterism::databases
