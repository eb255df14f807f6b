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

  Result<std::optional<Bytes>> get(BytesView key) const override;
  Status scan(BytesView from, BytesView to, const Visit& visit) const override;

 private:
  std::map<Bytes, std::optional<Bytes>, std::less<>> refused_;  // changes, by a store that has failed
};

}  // namespace asterism::group
