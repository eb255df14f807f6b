// gzip (RFC 1952) for gigabytes, using ISA-L: several times as fast as gzip.h, with somewhat larger output. Pure.
#pragma once

#include <memory>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

struct inflate_state;

namespace asterism {

/// Compresses `plain`, which must be under 2 GiB, to one gzip member. Concatenated members form a valid gzip file.
Bytes gzip_member(BytesView plain);

/// Inflates any number of members, which come in pieces that may end anywhere.
class GzipReader {
 public:
  GzipReader();
  ~GzipReader();

  /// Supplies the next input, under 4 GiB. Call it only at the start, or after read() has returned nothing.
  void feed(Bytes piece);
  /// Returns the next inflated bytes, or nothing if the reader needs the next piece. Errors: corrupt.
  Result<Bytes> read(size_t bytes_max);
  /// Whether all that was read so far ends with a whole member, whose checksum was right.
  bool is_whole() const;

 private:
  const std::unique_ptr<inflate_state> state_;
  Bytes piece_;
  size_t taken_ = 0;  // the bytes of piece_ that are consumed
};

}  // namespace asterism
