// The changes of one command, script or transaction. They reach the map together, or never. Pure.
#pragma once

#include <vector>

#include "engine/storage/staged_map.h"
#include "services/keys/store/budget.h"

namespace asterism::keys {

/// Reads see the changes. Errors of all calls: those of the map and of the budget.
class Draft {
 public:
  /// The map must outlive it.
  explicit Draft(const OrderedMap& map) : map_(map), staged_(map) {}

  Result<std::optional<Bytes>> get(BytesView key);
  /// As OrderedMap::scan().
  Status scan(BytesView from, BytesView to, const OrderedMap::Visit& visit);
  /// No value: removes the key.
  Status put(Bytes key, std::optional<Bytes> value);

  bool has_changes() const { return !staged_.changes().empty(); }
  /// By how many bytes the changes in [from, to) grow the map. The budget is not charged.
  Result<int64_t> growth(BytesView from, BytesView to) const;
  /// Both give way between some of the changes.
  Status apply_to(OrderedMap& map);
  void drop_changes();

  Budget budget;

 private:
  const OrderedMap& map_;
  StagedMap staged_;
};

}  // namespace asterism::keys
