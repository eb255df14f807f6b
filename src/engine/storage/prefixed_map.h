// The part of an ordered map whose keys begin with a prefix, as a map of its own.
#pragma once

#include <vector>

#include "engine/storage/ordered_map.h"

namespace asterism {

class PrefixedMap final : public OrderedMap {
 public:
  /// The whole map must outlive it.
  PrefixedMap(OrderedMap& whole, Bytes prefix) : whole_(whole), prefix_(std::move(prefix)) {}

  Result<std::optional<Bytes>> get(BytesView key) const override { return whole_.get(prefixed(key)); }
  Status scan(BytesView from, BytesView to, const Visit& visit) const override {
    return whole_.scan(prefixed(from), prefixed(to),
                       [&](BytesView key, BytesView value) { return visit(key.substr(prefix_.size()), value); });
  }
  Status apply(std::span<const Change> changes) override {
    std::vector<Change> within;
    within.reserve(changes.size());
    for (const Change& change : changes) within.push_back({.key = prefixed(change.key), .value = change.value});
    return whole_.apply(within);
  }
  Status write(Bytes key, std::optional<Bytes> value) override { return whole_.write(prefixed(key), std::move(value)); }

 private:
  Bytes prefixed(BytesView key) const { return Bytes(prefix_).append(key); }

  OrderedMap& whole_;
  const Bytes prefix_;
};

}  // namespace asterism
