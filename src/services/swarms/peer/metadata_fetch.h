// Fetches the metainfo of a magnet link from one peer: the info dictionary (BEP 9), then v2's piece layers. Pure.
#pragma once

#include "services/swarms/wire/metainfo.h"

namespace asterism::swarms {

/// One request is under way at a time.
class MetadataFetch {
 public:
  MetadataFetch(Magnet link, size_t info_bytes) : link_(std::move(link)), info_bytes_(info_bytes) {}

  /// The number of the block of the info dictionary to ask for next.
  std::optional<size_t> next_block() const;
  /// Errors: corrupt (the peer is at fault); invalid_argument (it is the link's torrent, which cannot be used).
  Status take_block(size_t number, BytesView bytes);
  /// After the last block: the payload of the next hash request.
  std::optional<Bytes> next_hash_request();
  /// Errors: corrupt.
  Status take_hashes(BytesView payload);
  /// When nothing is left to ask for. Errors: corrupt.
  Result<Metainfo> finish();

 private:
  const Magnet link_;
  const size_t info_bytes_;
  Bytes info_, hash_request_;
  std::optional<Metainfo> draft_;
  size_t file_ = 0;
};

}  // namespace asterism::swarms
