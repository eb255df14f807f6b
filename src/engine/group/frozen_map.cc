#include "engine/group/frozen_map.h"

#include "engine/base/assert.h"
#include "engine/group/stored_map_key.h"

namespace asterism::group {

static uint32_t generation_of(const StoredMap& map) { return load_big_endian<uint32_t>(map.name().data()); }

static const KeyValueStore& after_checkpoint(const StateStore& store, StoredMap& map) {
  map.checkpoint();
  return store.map();
}

FrozenMap::FrozenMap(const StateStore& store, ShardId group, StoredMap& map)
    : asterism::FrozenMap(after_checkpoint(store, map), stored_key(group, generation_of(map), entry_kind),
                          stored_key(group, generation_of(map), end_kind)) {
  ASSERT(!map.is_partly_written());
}

}  // namespace asterism::group
