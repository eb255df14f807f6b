#include "front/groups/disk_room.h"

#include "engine/group/stored_map.h"

namespace asterism {

void DiskRoom::note_change() {
  if (has_changed_ || !is_lacking()) return;
  has_changed_ = true;
  if (tasks_.size() == 0) tasks_.spawn(reclaim());
}

Task<void> DiskRoom::reclaim() {
  // The store gets the deletions meanwhile, and compactions should take a small part of the time.
  constexpr Duration least_pause = group::StoredMap::held_time_max;
  constexpr int pause_per_compaction_time = 5;
  co_await sleep_for(least_pause);
  while (std::exchange(has_changed_, false) && is_lacking()) {
    const Instant began = member_.ports.executor.now();
    if (const Status freed = co_await member_.state().reclaim(); !freed)
      member_.options.log.warning("the disk of deleted state is not freed: {}", freed.error().message);
    co_await sleep_for(std::max(least_pause, (member_.ports.executor.now() - began) * pause_per_compaction_time));
  }
}

}  // namespace asterism
