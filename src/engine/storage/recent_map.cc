#include "engine/storage/recent_map.h"

namespace asterism {

Result<std::optional<Bytes>> RecentMap::get(BytesView key) const {
  if (const auto known = places_.find(key); known != places_.end()) {
    entries_.splice(entries_.begin(), entries_, known->second);
    return known->second->value;
  }
  auto value = map_.get(key);
  if (value) keep(key, *value);
  return value;
}

Status RecentMap::apply(std::span<const Change> changes) {
  TRY_STATUS(map_.apply(changes));
  for (const Change& change : changes) keep(change.key, change.value);
  return {};
}

void RecentMap::forget() {
  places_.clear();
  entries_.clear();
}

void RecentMap::keep(BytesView key, const std::optional<Bytes>& value) const {
  const bool fits = !value || value->size() <= value_bytes_max;
  if (const auto known = places_.find(key); known != places_.end()) {
    const auto entry = known->second;
    if (fits) {
      entry->value = value;
      return entries_.splice(entries_.begin(), entries_, entry);
    }
    places_.erase(known);
    entries_.erase(entry);
  }
  if (!fits) return;
  entries_.push_front({Bytes(key), value});
  places_.emplace(entries_.front().key, entries_.begin());
  if (entries_.size() <= entries_max) return;
  places_.erase(entries_.back().key);
  entries_.pop_back();
}

}  // namespace asterism
