// The changes of one step, within its limits. Pure.
#pragma once

#include <vector>

#include "engine/storage/staged_map.h"

namespace asterism::streams {

class Overlay final : public StagedMap {
 public:
  /// Of one key with its value, so that a command can carry it; and of all changes, by bytes().
  static constexpr size_t pair_bytes_max = 8 << 20, bytes_max = 384 << 20;

  using StagedMap::StagedMap;

  /// Errors: too_large, after which it has taken some of the changes.
  Status apply(std::span<const Change> changes) override;
  Status write(BytesView key, std::optional<Bytes> value) override { return put(Bytes(key), std::move(value)); }
  Status put(Bytes key, std::optional<Bytes> value);
  /// Takes the changes of an overlay whose base this is.
  Status merge(Overlay&& upper);

  /// An estimate of their memory.
  size_t bytes() const { return bytes_; }
  /// As pair lists that end behind `part_bytes`, counted as by bytes(). None if there is no change.
  std::vector<Bytes> parts(size_t part_bytes) const;

 private:
  size_t bytes_ = 0;
};

}  // namespace asterism::streams
