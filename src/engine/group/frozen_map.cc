#include "engine/group/frozen_map.h"

#include "engine/group/stored_map_key.h"

namespace asterism::group {

static uint32_t generation_of(const StoredMap& map) { return load_big_endian<uint32_t>(map.name().data()); }

static const KeyValueStore& after_checkpoint(const StateStore& store, StoredMap& map) {
  map.checkpoint();
  return store.map();
}

FrozenMap::FrozenMap(const StateStore& store, ShardId group, StoredMap& map)
    : asterism::FrozenMap(after_checkpoint(store, map), stored_key(group, generation_of(map), entry_kind),
                          stored_key(group, generation_of(map), end_kind)),
      refused_(map.copy_held()) {}

Result<std::optional<Bytes>> FrozenMap::get(BytesView key) const {
  const auto refused = refused_.find(key);
  return refused != refused_.end() ? refused->second : asterism::FrozenMap::get(key);
}

Status FrozenMap::scan(BytesView from, BytesView to, const Visit& visit) const {
  if (refused_.empty()) return asterism::FrozenMap::scan(from, to, visit);
  auto refused = refused_.lower_bound(from);
  bool goes_on = true;
  const auto visit_refused_before = [&](BytesView key) {
    for (; goes_on && refused != refused_.end() && refused->first < key; ++refused)
      if (refused->second) goes_on = visit(refused->first, *refused->second);
  };
  TRY_STATUS(asterism::FrozenMap::scan(from, to, [&](BytesView key, BytesView value) {
    visit_refused_before(key);
    if (goes_on && !refused_.contains(key)) goes_on = visit(key, value);
    return goes_on;
  }));
  visit_refused_before(to);
  return {};
}

}  // namespace asterism::group
