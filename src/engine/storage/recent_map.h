// Another map with what was asked for lately at hand: the first directories of paths, the top of a trie.
#pragma once

#include <list>
#include <unordered_map>

#include "engine/storage/ordered_map.h"

namespace asterism {

/// Other code that changes keys read through this map must call forget(). One thread at a time.
class RecentMap final : public OrderedMap {
 public:
  static constexpr size_t entries_max = 4096;
  /// A longer value is not kept.
  static constexpr size_t value_bytes_max = 512;

  /// The map must outlive it.
  explicit RecentMap(OrderedMap& map) : map_(map) {}

  Result<std::optional<Bytes>> get(BytesView key) const override;
  Status scan(BytesView from, BytesView to, const Visit& visit) const override { return map_.scan(from, to, visit); }
  Status apply(std::span<const Change> changes) override;
  /// The map is another one now.
  void forget();

 private:
  struct Entry {
    Bytes key;
    std::optional<Bytes> value;
  };
  void keep(BytesView key, const std::optional<Bytes>& value) const;

  OrderedMap& map_;
  mutable std::list<Entry> entries_;  // the latest first
  mutable std::unordered_map<BytesView, std::list<Entry>::iterator> places_;
};

}  // namespace asterism
