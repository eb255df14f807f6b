// The codecs in which clients compress the records of a batch.
#pragma once

#include <functional>

#include "services/log/records/record_batch.h"

namespace asterism::kafka {

/// Unpacks piece by piece, since a thousand times as much may come out as went in.
class Unpacker {
 public:
  /// Of a piece, about. Snappy's blocks come whole, whatever their size.
  static constexpr size_t piece_bytes = 64 << 10;

  /// `packed` must outlive it.
  Unpacker(Compression codec, BytesView packed, size_t bytes_max);
  /// The next piece, which lasts until the next call; empty at the end. Errors: corrupt; too_large where all pieces
  /// take more than `bytes_max`.
  Result<BytesView> next();

 private:
  std::move_only_function<Result<BytesView>()> pieces_;
  const size_t bytes_max_;
  size_t left_;
};

Bytes compress(Compression codec, BytesView plain, CompressionLevels levels = {});
/// Errors: corrupt; too_large beyond `bytes_max`, for which no more memory than that is taken.
Result<Bytes> decompress(Compression codec, BytesView packed, size_t bytes_max);

}  // namespace asterism::kafka
