#include "services/keys/zookeeper/watches.h"

#include "engine/base/assert.h"
#include "services/keys/zookeeper/limits.h"
#include "services/keys/zookeeper/path.h"

namespace asterism::keys::zookeeper {

namespace {

constexpr uint8_t on_data = std::to_underlying(WatchKind::data);
constexpr uint8_t on_children = std::to_underlying(WatchKind::children);
constexpr uint8_t on_all = std::to_underlying(WatchKind::persistent);
constexpr uint8_t on_subtree = std::to_underlying(WatchKind::recursive);

uint8_t kinds_of(WatcherType type) {
  switch (type) {
    case WatcherType::children:
      return on_children;
    case WatcherType::data:
      return on_data;
    case WatcherType::any:
      return on_data | on_children | on_all | on_subtree;
    case WatcherType::persistent:
      return on_all;
    case WatcherType::recursive:
      return on_subtree;
  }
  return 0;
}

uint8_t one_time_kinds_of(EventType type) {
  if (type == EventType::deleted) return on_data | on_children;
  return type == EventType::children_changed ? on_children : on_data;
}

}  // namespace

bool Watches::add(Watcher watcher, WatchKind kind, BytesView path) {
  auto place = paths_.lower_bound(path);
  if (place != paths_.end() && place->first == path && place->second.contains(watcher)) {
    place->second[watcher] |= std::to_underlying(kind);
    return true;
  }
  const size_t bytes = path.size() + watch_overhead_bytes;
  const size_t held = has_any(watcher) ? watchers_[watcher].bytes : 0;
  if (held + bytes > connection_watch_bytes_max || bytes_ + bytes > node_watch_bytes_max) return false;
  place = paths_.try_emplace(place, Bytes(path));
  place->second[watcher] = std::to_underlying(kind);
  Watched& watched = watchers_[watcher];
  watched.paths.insert(place->first);
  watched.bytes += bytes;
  bytes_ += bytes;
  ++size_;
  return true;
}

bool Watches::has(Watcher watcher, WatcherType type, BytesView path) const {
  return (kinds_at(watcher, path) & kinds_of(type)) != 0;
}

void Watches::remove(Watcher watcher, WatcherType type, BytesView path) { clear_kinds(watcher, path, kinds_of(type)); }

bool Watches::remove_some(Watcher watcher, size_t paths_max) {
  const auto found = watchers_.find(watcher);
  if (found == watchers_.end()) return false;
  Watched& watched = found->second;
  // Both are in the order of paths, so the next place is often the wanted one.
  auto place = paths_.begin();
  for (size_t removed = 0; !watched.paths.empty(); ++removed) {
    if (removed == paths_max) return true;
    const BytesView path = *watched.paths.begin();
    watched.paths.erase(watched.paths.begin());
    watched.bytes -= path.size() + watch_overhead_bytes;
    bytes_ -= path.size() + watch_overhead_bytes;
    --size_;
    if (place->first != path) place = paths_.find(path);
    place->second.erase(watcher);
    place = place->second.empty() ? paths_.erase(place) : std::next(place);
  }
  watchers_.erase(found);
  return false;
}

std::set<Watches::Watcher> Watches::fire(EventType type, BytesView path) {
  const Kinds once = one_time_kinds_of(type);
  std::set<Watcher> found;
  collect(path, once | on_all, found);
  for (const Watcher watcher : found) clear_kinds(watcher, path, once);
  // A recursive watch learns of children by their own events.
  if (type == EventType::children_changed) return found;
  collect(path, on_subtree, found);
  while (path != root_path) {
    path = parent_of(path);
    collect(path, on_subtree, found);
  }
  return found;
}

Watches::Kinds Watches::kinds_at(Watcher watcher, BytesView path) const {
  const auto place = paths_.find(path);
  if (place == paths_.end()) return 0;
  const auto watch = place->second.find(watcher);
  return watch == place->second.end() ? 0 : watch->second;
}

/// `path` may be a key of paths_.
void Watches::clear_kinds(Watcher watcher, BytesView path, Kinds kinds) {
  if (kinds_at(watcher, path) == 0) return;
  const auto place = paths_.find(path);
  Kinds& left = place->second[watcher];
  left &= ~kinds;
  if (left != 0) return;
  const size_t bytes = path.size() + watch_overhead_bytes;
  Watched& watched = watchers_[watcher];
  ASSERT(watched.bytes >= bytes);
  watched.paths.erase(path);
  watched.bytes -= bytes;
  bytes_ -= bytes;
  --size_;
  if (watched.paths.empty()) watchers_.erase(watcher);
  place->second.erase(watcher);
  if (place->second.empty()) paths_.erase(place);
}

void Watches::collect(BytesView path, Kinds kinds, std::set<Watcher>& found) const {
  const auto place = paths_.find(path);
  if (place == paths_.end()) return;
  for (const auto& [watcher, set] : place->second)
    if ((set & kinds) != 0) found.insert(watcher);
}

}  // namespace asterism::keys::zookeeper
