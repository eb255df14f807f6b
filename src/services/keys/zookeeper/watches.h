// The watches of one node's connections.
#pragma once

#include <map>
#include <set>

#include "services/keys/zookeeper/wire.h"

namespace asterism::keys::zookeeper {

/// Bits. The first two fire once. `data` is also the watch of `exists`.
enum class WatchKind : uint8_t { data = 1, children = 2, persistent = 4, recursive = 8 };

class Watches {
 public:
  /// A connection's number.
  using Watcher = uint64_t;

  /// The path must be valid. False, with no watch set, at connection_watch_bytes_max and node_watch_bytes_max.
  bool add(Watcher watcher, WatchKind kind, BytesView path);
  bool has(Watcher watcher, WatcherType type, BytesView path) const;
  void remove(Watcher watcher, WatcherType type, BytesView path);
  /// Removes the watches of so many paths at most. Says whether the watcher has more.
  bool remove_some(Watcher watcher, size_t paths_max);
  void remove_all(Watcher watcher) { remove_some(watcher, SIZE_MAX); }
  /// Who gets the event, each once. Removes the watches that fire once.
  std::set<Watcher> fire(EventType type, BytesView path);

  bool has_any(Watcher watcher) const { return watchers_.contains(watcher); }
  /// The pairs of a watcher and a path.
  size_t size() const { return size_; }

 private:
  using Kinds = uint8_t;
  struct Watched {
    std::set<BytesView> paths;  // the keys of paths_
    size_t bytes = 0;
  };

  Kinds kinds_at(Watcher watcher, BytesView path) const;
  void clear_kinds(Watcher watcher, BytesView path, Kinds kinds);
  void collect(BytesView path, Kinds kinds, std::set<Watcher>& found) const;

  /// No inner map is empty, and no Kinds are 0.
  std::map<Bytes, std::map<Watcher, Kinds>, std::less<>> paths_;
  std::map<Watcher, Watched> watchers_;
  size_t bytes_ = 0, size_ = 0;
};

}  // namespace asterism::keys::zookeeper
