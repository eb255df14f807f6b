// What a group's map is at one moment.
#pragma once

#include "engine/group/stored_map.h"
#include "engine/storage/frozen_map.h"

namespace asterism::group {

/// It has the entries up to StoredMap::applied(). Not made while the map is partly written: see
/// LocalGroups::between_entries().
class FrozenMap final : public asterism::FrozenMap {
 public:
  FrozenMap(const StateStore& store, ShardId group, const StoredMap& map);
};

}  // namespace asterism::group
