// An ordered map from bytes to bytes: the seam between what a service knows and where it lies. Keys are in the order of
// unsigned bytes.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <span>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism {

class OrderedMap {
 public:
  struct Change {
    Bytes key;
    std::optional<Bytes> value;  // none: the key is removed
  };
  /// Says whether to go on. The views are good during the call, which must not change the map.
  using Visit = std::function<bool(BytesView key, BytesView value)>;

  virtual ~OrderedMap() = default;
  virtual Result<std::optional<Bytes>> get(BytesView key) const = 0;
  /// Visits the keys in [from, to) in order.
  virtual Status scan(BytesView from, BytesView to, const Visit& visit) const = 0;
  /// All changes take effect, in their order, or none does.
  virtual Status apply(std::span<const Change> changes) = 0;
  /// Applies one change; without a value the key is removed. A map that keeps the value need not copy it.
  virtual Status write(BytesView key, std::optional<Bytes> value) {
    const Change change{.key = Bytes(key), .value = std::move(value)};
    return apply({&change, 1});
  }
  /// As write(), for a key that the map does not have. If it is removed soon, it may never reach the disk.
  virtual Status add(BytesView key, Bytes value) { return write(key, std::move(value)); }
};

class InMemoryMap : public OrderedMap {
 public:
  Result<std::optional<Bytes>> get(BytesView key) const override {
    const auto found = values_.find(key);
    if (found == values_.end()) return std::nullopt;
    return found->second;
  }
  Status scan(BytesView from, BytesView to, const Visit& visit) const override {
    for (auto at = values_.lower_bound(from); at != values_.end() && at->first < to; ++at)
      if (!visit(at->first, at->second)) break;
    return {};
  }
  Status apply(std::span<const Change> changes) override {
    for (const Change& change : changes) {
      if (change.value)
        values_[change.key] = *change.value;
      else
        values_.erase(change.key);
    }
    return {};
  }
  size_t size() const { return values_.size(); }

 private:
  std::map<Bytes, Bytes, std::less<>> values_;
};

}  // namespace asterism
