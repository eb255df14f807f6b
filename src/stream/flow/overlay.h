// Changes of a map that are not made yet, with the map as it would be after them. Pure.
#pragma once

#include <vector>

#include "storage/ordered_map.h"

namespace asterism::stream {

class Overlay final : public OrderedMap {
 public:
  /// Of one key with its value, so that a command can carry it; and of all changes, by bytes().
  static constexpr size_t pair_bytes_max = 8 << 20, bytes_max = 384 << 20;

  /// The base must outlive it.
  explicit Overlay(const OrderedMap& base) : base_(base) {}
  Overlay(const Overlay&) = delete;

  Result<std::optional<Bytes>> get(BytesView key) const override;
  Status scan(BytesView from, BytesView to, const Visit& visit) const override;
  /// Errors: too_large, after which it has taken some of the changes.
  Status apply(std::span<const Change> changes) override;
  Status put(Bytes key, std::optional<Bytes> value);
  /// Takes the changes of an overlay whose base this is.
  Status merge(Overlay&& upper);

  /// An estimate of their memory.
  size_t bytes() const { return bytes_; }
  /// As pair lists that end behind `part_bytes`. None if there is no change.
  std::vector<Bytes> parts(size_t part_bytes) const;

 private:
  using Pairs = std::map<Bytes, std::optional<Bytes>, std::less<>>;
  Pairs::iterator lower_bound(BytesView key) const;

  const OrderedMap& base_;
  mutable Pairs changes_;
  mutable Pairs::iterator latest_ = changes_.end();  // of lower_bound(): keys often come in order, or twice
  size_t bytes_ = 0;
};

}  // namespace asterism::stream
