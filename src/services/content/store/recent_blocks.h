// The bytes of packed blocks that were read lately, such as a directory through which many requests lead. Pure.
#pragma once

#include <map>
#include <utility>

#include "services/content/ipld/cid.h"

namespace asterism::content {

/// It does not say whether a block is still stored: ask the index first.
class RecentBlocks {
 public:
  static constexpr size_t block_bytes_max = 256 << 10, generation_bytes_max = 1 << 20;

  /// Null if it is not there. Valid until the next keep().
  const Bytes* find(const Multihash& hash) const {
    for (const Generation* generation : {&newer_, &older_})
      if (const auto found = generation->find(hash); found != generation->end()) return &found->second;
    return nullptr;
  }

  void keep(const Multihash& hash, const Bytes& bytes) {
    if (bytes.size() > block_bytes_max) return;
    if (newer_bytes_ + bytes.size() > generation_bytes_max) {
      older_ = std::exchange(newer_, {});
      newer_bytes_ = 0;
    }
    if (newer_.try_emplace(hash, bytes).second) newer_bytes_ += bytes.size();
  }

 private:
  using Generation = std::map<Multihash, Bytes>;

  Generation newer_, older_;
  size_t newer_bytes_ = 0;
};

}  // namespace asterism::content
