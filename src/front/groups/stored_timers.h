// The timers in a group's map: named commands, in the order of their times.
#pragma once

#include <vector>

#include "engine/base/time.h"
#include "engine/storage/ordered_map.h"

namespace asterism::group_set {

/// Errors of all functions: corrupt, io.
class StoredTimers {
 public:
  /// The map must outlive it.
  explicit StoredTimers(OrderedMap& map);

  /// The map is another one.
  void load();
  /// Replaces a timer of that name. A time before 1970 counts as 1970. Errors: too_large; nothing has changed then.
  Status set(BytesView name, WallTime time, BytesView command);
  Status cancel(BytesView name);
  /// The time of the first timer, if there is one. Raises none_before() to it.
  Result<std::optional<WallTime>> first();
  /// The names of the first `most` timers that are due, by time and then by name.
  Result<std::vector<Bytes>> due(WallTime now, size_t most) const;
  /// Removes the timer and returns its command, if it is still set and due.
  Result<std::optional<Bytes>> take(BytesView name, WallTime now);
  /// No timer is due before this. Reads nothing.
  WallTime none_before() const;

 private:
  OrderedMap& map_;
  /// No timer has a lower key. Scans start here, so that they do not pass the tombstones of earlier timers again.
  Bytes first_key_;
};

}  // namespace asterism::group_set
