#include "services/keys/rdb/rdb_input.h"

#include "services/keys/rdb/rdb_format.h"

extern "C" {
#include <liblzf/lzf.h>
}

namespace asterism::rdb {

namespace {

/// A first byte from here on announces an integer or a compressed string in place of a length.
constexpr uint64_t first_encoded = 0xc0, encoded_lzf = 0xc3;
/// Three bytes of LZF repeat at most 264.
constexpr uint64_t lzf_ratio_max = 88;

}  // namespace

std::unexpected<Error> damaged(std::string_view what) {
  return fail(ErrorCode::corrupt, "the RDB data is damaged: {}", what);
}

int64_t signed_little_endian(BytesView bytes) {
  if (bytes.empty()) return 0;
  uint64_t number = 0;
  for (const char byte : bytes) number = number >> 8 | uint64_t{static_cast<uint8_t>(byte)} << 56;
  return static_cast<int64_t>(number) >> (64 - 8 * bytes.size());
}

uint64_t Input::checksum() {
  checksum_ = checksum_of(BytesView(buffer_).substr(summed_, read_ - summed_), checksum_);
  summed_ = read_;
  return checksum_;
}

Result<Bytes> Input::raw(uint64_t size) {
  if (size > string_bytes_max_) return damaged("a string is longer than Redis allows");
  Bytes bytes;
  while (bytes.size() < size) {
    if (read_ == buffer_.size()) {
      checksum();
      TRY(buffer_, source_());
      read_ = summed_ = 0;
      if (buffer_.empty()) return damaged("it ends too early");
    }
    const size_t taken = std::min(size - bytes.size(), buffer_.size() - read_);
    bytes.append(buffer_, read_, taken);
    read_ += taken;
  }
  return bytes;
}

Result<uint64_t> Input::little_endian(size_t size) {
  TRY(Bytes bytes, raw(size));
  bytes.resize(sizeof(uint64_t));
  return load_little_endian<uint64_t>(bytes.data());
}

Result<uint64_t> Input::length_after(uint64_t first_byte) {
  if (first_byte < 0x40) return first_byte;
  if (first_byte > 0x81) return damaged("a length has an unknown encoding");
  const size_t size = first_byte < 0x80 ? 1 : first_byte == 0x80 ? 4 : 8;
  TRY(const Bytes bytes, raw(size));
  uint64_t number = first_byte < 0x80 ? first_byte & 0x3f : 0;
  for (const char byte : bytes) number = number << 8 | static_cast<uint8_t>(byte);
  return number;
}

Result<uint64_t> Input::length() {
  TRY(const uint64_t first_byte, little_endian(1));
  return length_after(first_byte);
}

Status Input::skip_lengths(size_t count) {
  for (size_t i = 0; i < count; ++i) TRY_STATUS(length());
  return {};
}

Result<Bytes> Input::encoded_string(uint64_t first_byte) {
  if (first_byte > encoded_lzf) return damaged("a string has an unknown encoding");
  if (first_byte < encoded_lzf) {
    TRY(const Bytes integer, raw(1u << (first_byte - first_encoded)));
    return std::to_string(signed_little_endian(integer));
  }
  TRY(const uint64_t compressed_size, length());
  TRY(const uint64_t size, length());
  TRY(const Bytes compressed, raw(compressed_size));
  if (size == 0 || size > std::min(string_bytes_max_, compressed_size * lzf_ratio_max))
    return damaged("a compressed string has an impossible length");
  Bytes bytes(size, '\0');
  const unsigned decompressed = lzf_decompress(compressed.data(), static_cast<unsigned>(compressed.size()),
                                               bytes.data(), static_cast<unsigned>(size));
  if (decompressed != size) return damaged("a string cannot be decompressed");
  return bytes;
}

Result<Bytes> Input::string() {
  TRY(const uint64_t first_byte, little_endian(1));
  if (first_byte >= first_encoded) return encoded_string(first_byte);
  TRY(const uint64_t size, length_after(first_byte));
  return raw(size);
}

Status Input::string_in_pieces(const std::function<Status(BytesView)>& take) {
  TRY(const uint64_t first_byte, little_endian(1));
  if (first_byte >= first_encoded) {
    TRY(const Bytes whole, encoded_string(first_byte));
    for (size_t at = 0; at < whole.size(); at += piece_bytes_max)
      TRY_STATUS(take(BytesView(whole).substr(at, piece_bytes_max)));
    return {};
  }
  TRY(uint64_t left, length_after(first_byte));
  do {
    TRY(const Bytes piece, raw(std::min<uint64_t>(left, piece_bytes_max)));
    TRY_STATUS(take(piece));
    left -= piece.size();
  } while (left > 0);
  return {};
}

}  // namespace asterism::rdb
