// What peers have stored at this node, in memory. Pure.
#pragma once

#include <map>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/time.h"

namespace asterism::content {

/// When it is full, the value that was put longest ago is evicted.
class DhtStore {
 public:
  static constexpr Duration lifetime = 48h;
  /// What a value costs besides its bytes and those of its key.
  static constexpr size_t overhead_bytes = 256;

  explicit DhtStore(size_t bytes_max) : bytes_max_(bytes_max) {}

  void put(const Bytes& key, Bytes value, Instant now);
  /// The values whose keys begin with `prefix`.
  std::vector<Bytes> find(const Bytes& prefix, size_t count_max, Instant now);

 private:
  struct Stored {
    Bytes value;
    Instant put_at;
    uint64_t ticket = 0;
  };
  using Values = std::map<Bytes, Stored>;

  void erase(Values::iterator place);
  void evict(Instant now);

  const size_t bytes_max_;
  Values values_;
  std::map<uint64_t, Values::iterator> by_age_;
  size_t bytes_ = 0;
  uint64_t last_ticket_ = 0;
};

}  // namespace asterism::content
