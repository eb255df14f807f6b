// The changes of one command, script or transaction. They reach the map together, or never. Pure.
#pragma once

#include <vector>

#include "keys/store/budget.h"
#include "storage/ordered_map.h"

namespace asterism::keys {

/// Reads see the changes. Errors of all calls: those of the map and of the budget.
class Draft {
 public:
  /// The map must outlive it.
  explicit Draft(const OrderedMap& map) : map_(map) {}

  Result<std::optional<Bytes>> get(BytesView key);
  /// As OrderedMap::scan().
  Status scan(BytesView from, BytesView to, const OrderedMap::Visit& visit);
  /// No value: removes the key.
  Status put(Bytes key, std::optional<Bytes> value);

  bool has_changes() const { return !changes_.empty(); }
  std::vector<OrderedMap::Change> take_changes();

  Budget budget;

 private:
  const OrderedMap& map_;
  std::map<Bytes, std::optional<Bytes>, std::less<>> changes_;
};

/// The first key behind all that begin with the prefix, which has a byte below ff.
Bytes end_of(BytesView prefix);

}  // namespace asterism::keys
