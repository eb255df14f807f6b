// The sessions in a group's map: they let each batch of commands take effect once, and never after a later one.
#pragma once

#include "engine/base/defects.h"
#include "engine/storage/ordered_map.h"

namespace asterism::group_set {

/// The fields of Batch (group_set.proto) that say which batch it is.
struct BatchId {
  uint64_t session = 0;
  uint64_t sequence = 0;
  uint64_t since = 0;
};

/// A session begins with its first batch. Errors of all functions: corrupt, io.
class StoredSessions {
 public:
  /// Both must outlive it.
  StoredSessions(OrderedMap& map, const Defects& defects) : map_(map), defects_(defects) {}

  /// Calls `execute` unless the batch was applied before, and returns what that one call has returned. None where the
  /// batch is refused: its session has gone on, or may have been evicted after it applied the batch. `index` is the
  /// entry's.
  Result<std::optional<Bytes>> apply_once(const BatchId& batch, uint64_t index, const std::function<Bytes()>& execute);

 private:
  Result<bool> admit(const BatchId& batch);
  Status make_room();

  OrderedMap& map_;
  const Defects& defects_;
};

}  // namespace asterism::group_set
