// Decompresses the stream formats of zlib, zstd, LZ4 and bzip2 piece by piece. Pure.
#pragma once

#include <memory>
#include <span>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism {

/// Reads any number of compressed streams that follow one another.
class Decompressor {
 public:
  /// `deflate` has no header and no checksum. `lz4` is the frame format.
  enum class Format : uint8_t { gzip, gzip_or_zlib, deflate, zstd, lz4, bzip2 };

  /// A zstd stream counts as damaged if it needs a window of more than 2^`zstd_window_bits_max` bytes.
  static std::unique_ptr<Decompressor> create(Format format, int zstd_window_bits_max = 27);
  Decompressor(const Decompressor&) = delete;
  virtual ~Decompressor() = default;

  /// Advances both views, at most to the end of the current stream. Returns false if the data is damaged.
  virtual bool step(BytesView& packed, std::span<char>& room) = 0;
  /// For input that is complete: steps until there is output or the stream ends, and returns the filled part of `room`.
  /// Errors: corrupt, also if the stream is cut off.
  Result<BytesView> read(BytesView& packed, std::span<char> room);
  /// True before the first step, and after a step that reached the end of a stream.
  bool is_between_streams() const { return is_between_streams_; }

 protected:
  Decompressor() = default;

  bool is_between_streams_ = true;
};

/// Returns the first stream of `packed`. Errors: corrupt; too_large, if it has more than `bytes_max`.
Result<Bytes> decompress_stream(Decompressor::Format format, BytesView packed, size_t bytes_max);

}  // namespace asterism
