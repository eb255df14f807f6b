// Reads blocks from packs, and rewrites the packs of which blocks need only a part.
#pragma once

#include "services/content/store/store.h"

namespace asterism::content {

/// Keeps the latest packs open. The store must outlive it.
class PackReader {
 public:
  explicit PackReader(Store& store) : store_(store) {}
  /// The part of a block of `block_bytes` that lies in the pack: all but the place's prefix and suffix.
  /// Errors: corrupt; those of FileAccess, also if the block has moved and its old pack is gone.
  Task<Result<Bytes>> read(proto::Place place, size_t block_bytes);

 private:
  struct OpenPack {
    uint64_t id = 0;
    std::unique_ptr<FileAccess::Reader> reader;
  };
  Store& store_;
  std::deque<OpenPack> packs_;  // the latest first
};

/// Moves the blocks of each pack that they fill by less than four fifths into new packs, and so leaves it empty. It
/// reads all records of blocks. Errors: those of Store and of FileAccess.
Task<Status> rewrite_sparse_packs(Store& store);

}  // namespace asterism::content
