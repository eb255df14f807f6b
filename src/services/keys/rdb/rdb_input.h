// The numbers and strings of an RDB file, read from a stream while its checksum is kept. Pure.
#pragma once

#include <functional>
#include <utility>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::rdb {

/// Gives the next bytes, and none at the end.
using Source = std::function<Result<Bytes>()>;

/// The error for a file that breaks the format.
std::unexpected<Error> damaged(std::string_view what);

/// Errors of all calls: corrupt; those of the source. Memory is allocated only for bytes that have arrived.
class Input {
 public:
  static constexpr uint64_t redis_string_bytes_max = 512 << 20;
  static constexpr size_t piece_bytes_max = 256 << 10;

  explicit Input(Source source, uint64_t string_bytes_max = redis_string_bytes_max)
      : source_(std::move(source)), string_bytes_max_(string_bytes_max) {}

  Result<Bytes> raw(uint64_t size);
  /// Of 1 to 8 bytes.
  Result<uint64_t> little_endian(size_t size);
  /// A number in the format's variable length.
  Result<uint64_t> length();
  Status skip_lengths(size_t count);
  Result<Bytes> string();
  /// Passes on at least one piece. Only a compressed string is held whole. Also has the errors of `take`.
  Status string_in_pieces(const std::function<Status(BytesView)>& take);

  uint64_t string_bytes_max() const { return string_bytes_max_; }
  /// CRC-64 of all bytes that were read.
  uint64_t checksum();

 private:
  Result<uint64_t> length_after(uint64_t first_byte);
  Result<Bytes> encoded_string(uint64_t first_byte);

  Source source_;
  uint64_t string_bytes_max_;
  Bytes buffer_;
  size_t read_ = 0, summed_ = 0;  // of the buffer
  uint64_t checksum_ = 0;
};

/// The two's complement number in these 1 to 8 bytes, lowest first. 0 for no bytes.
int64_t signed_little_endian(BytesView bytes);

}  // namespace asterism::rdb
