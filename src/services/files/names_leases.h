// The leases of the files that are being written. Pure.
#pragma once

#include <vector>

#include "engine/base/time.h"
#include "engine/storage/ordered_map.h"

namespace asterism {

/// Stored under the keys `w <file's id>`. Few files have a lease, so counts in memory answer most lookups.
/// Errors: those of the map.
class FileLeases {
 public:
  struct Lease {
    uint64_t writer = 0;
    WallTime until;
  };
  /// Says whether to go on. It must not change a lease.
  using Visit = std::function<bool(uint64_t file, const Lease& lease)>;
  static constexpr size_t buckets = 4096;

  /// The map must outlive it. Other code that changes these keys must call forget().
  explicit FileLeases(OrderedMap& map) : map_(map) {}

  /// Also finds a lease that has expired.
  Result<std::optional<Lease>> find(uint64_t file) const;
  /// Visits the leases of the files whose ids are above `after`, in ascending order.
  Status scan(uint64_t after, const Visit& visit) const;
  Status put(uint64_t file, const Lease& lease);
  /// Does nothing if the file has no lease.
  Status remove(uint64_t file);
  void forget() { counts_.clear(); }

 private:
  Status load_counts() const;

  OrderedMap& map_;
  /// The exact number of stored leases for each file id modulo `buckets`. Empty until the first lookup.
  mutable std::vector<uint32_t> counts_;
};

}  // namespace asterism
