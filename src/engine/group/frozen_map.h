// What a group's map is at one moment.
#pragma once

#include "engine/group/stored_map.h"
#include "engine/storage/frozen_map.h"

namespace asterism::group {

/// It makes a checkpoint, and so has the entries up to StoredMap::applied(). Made only between entries: see
/// LocalGroups::between_entries().
class FrozenMap final : public asterism::FrozenMap {
 public:
  FrozenMap(const StateStore& store, ShardId group, StoredMap& map);
};

}  // namespace asterism::group
