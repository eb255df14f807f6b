#include "services/content/peers/dht_store.h"

namespace asterism::content {

void DhtStore::put(const Bytes& key, Bytes value, Instant now) {
  if (const auto older = values_.find(key); older != values_.end()) erase(older);
  bytes_ += key.size() + value.size() + overhead_bytes;
  const uint64_t ticket = ++last_ticket_;
  by_age_[ticket] = values_.emplace(key, Stored{.value = std::move(value), .put_at = now, .ticket = ticket}).first;
  evict(now);
}

std::vector<Bytes> DhtStore::find(const Bytes& prefix, size_t count_max, Instant now) {
  evict(now);
  std::vector<Bytes> found;
  for (auto next = values_.lower_bound(prefix); next != values_.end() && found.size() < count_max; ++next) {
    if (!next->first.starts_with(prefix)) break;
    found.push_back(next->second.value);
  }
  return found;
}

void DhtStore::erase(Values::iterator place) {
  bytes_ -= place->first.size() + place->second.value.size() + overhead_bytes;
  by_age_.erase(place->second.ticket);
  values_.erase(place);
}

void DhtStore::evict(Instant now) {
  while (!by_age_.empty()) {
    const Values::iterator oldest = by_age_.begin()->second;
    if (bytes_ <= bytes_max_ && now - oldest->second.put_at < lifetime) return;
    erase(oldest);
  }
}

}  // namespace asterism::content
