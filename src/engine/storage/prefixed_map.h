// The part of an ordered map whose keys begin with a prefix, as a map of its own.
#pragma once

#include <array>
#include <vector>

#include "engine/storage/ordered_map.h"

namespace asterism {

class PrefixedMap final : public OrderedMap {
 public:
  /// The whole map must outlive it.
  PrefixedMap(OrderedMap& whole, Bytes prefix) : whole_(whole), prefix_(std::move(prefix)) {}

  Result<std::optional<Bytes>> get(BytesView key) const override { return whole_.get(Joined(prefix_, key)); }
  Status scan(BytesView from, BytesView to, const Visit& visit) const override {
    return whole_.scan(Joined(prefix_, from), Joined(prefix_, to),
                       [&](BytesView key, BytesView value) { return visit(key.substr(prefix_.size()), value); });
  }
  Status apply(std::span<const Change> changes) override {
    std::vector<Change> within;
    within.reserve(changes.size());
    for (const Change& change : changes) within.push_back({.key = prefix_ + change.key, .value = change.value});
    return whole_.apply(within);
  }
  Status write(BytesView key, std::optional<Bytes> value) override {
    return whole_.write(Joined(prefix_, key), std::move(value));
  }
  Status add(BytesView key, Bytes value) override { return whole_.add(Joined(prefix_, key), std::move(value)); }

 private:
  /// A key of the whole map. A short one needs no allocation.
  class Joined {
   public:
    Joined(BytesView prefix, BytesView key) : size_(prefix.size() + key.size()) {
      if (size_ > short_.size()) long_.resize(size_);
      char* const to = long_.empty() ? short_.data() : long_.data();
      key.copy(to + prefix.copy(to, prefix.size()), key.size());
    }
    operator BytesView() const { return {long_.empty() ? short_.data() : long_.data(), size_}; }

   private:
    const size_t size_;
    std::array<char, 128> short_;
    Bytes long_;
  };

  OrderedMap& whole_;
  const Bytes prefix_;
};

}  // namespace asterism
