#include "services/log/records/compression.h"

#include <lz4frame.h>
#include <snappy.h>
#include <zstd.h>

#include "engine/base/decompressor.h"
#include "engine/base/gzip.h"

namespace asterism::kafka {

namespace {

using Pieces = std::move_only_function<Result<BytesView>()>;

std::unexpected<asterism::Error> malformed() { return fail(ErrorCode::corrupt, "compressed records are malformed"); }
std::unexpected<asterism::Error> beyond(size_t bytes_max) {
  return fail(ErrorCode::too_large, "compressed records take more than {} bytes", bytes_max);
}

Pieces plain_pieces(BytesView plain) {
  return [plain]() mutable -> Result<BytesView> {
    const BytesView piece = plain.substr(0, Unpacker::piece_bytes);
    plain.remove_prefix(piece.size());
    return piece;
  };
}

/// Ignores what follows the first stream.
Pieces stream_pieces(Decompressor::Format format, BytesView packed) {
  return [decompressor = Decompressor::create(format), packed, room = Bytes(Unpacker::piece_bytes, '\0'),
          has_ended = false]() mutable -> Result<BytesView> {
    if (has_ended) return BytesView();
    const Result<BytesView> piece = decompressor->read(packed, room);
    if (!piece) return malformed();
    has_ended = decompressor->is_between_streams();
    return *piece;
  };
}

Status unpack_snappy_block(BytesView packed, size_t bytes_max, Bytes& out) {
  constexpr size_t most_of_a_byte = 22;  // a copy of 64 bytes takes 3
  size_t size = 0;
  if (!snappy::GetUncompressedLength(packed.data(), packed.size(), &size) || size > packed.size() * most_of_a_byte)
    return malformed();
  if (size > bytes_max) return beyond(bytes_max);
  out.resize(size);
  if (!snappy::RawUncompress(packed.data(), packed.size(), out.data())) return malformed();
  return {};
}

/// Java's clients put blocks with their lengths behind a header of their own; others write one block alone.
Pieces snappy_pieces(BytesView packed, size_t bytes_max) {
  constexpr BytesView java_header("\x82SNAPPY\0", 8);
  const bool framed = packed.starts_with(java_header);
  ByteReader in(packed);
  if (framed) in.raw(java_header.size() + 2 * sizeof(int32_t));  // versions
  return [in, framed, bytes_max, block = Bytes()]() mutable -> Result<BytesView> {
    block.clear();
    while (block.empty() && !in.at_end())
      TRY_STATUS(unpack_snappy_block(in.raw(framed ? in.u32_be() : in.remaining()), bytes_max, block));
    if (in.failed()) return malformed();
    return block;
  };
}

Pieces pieces_of(Compression codec, BytesView packed, size_t bytes_max) {
  switch (codec) {
    case Compression::none:
      return plain_pieces(packed);
    case Compression::gzip:
      return stream_pieces(Decompressor::Format::gzip, packed);
    case Compression::snappy:
      return snappy_pieces(packed, bytes_max);
    case Compression::lz4:
      return stream_pieces(Decompressor::Format::lz4, packed);
    case Compression::zstd:
      return stream_pieces(Decompressor::Format::zstd, packed);
  }
  return [] -> Result<BytesView> { return malformed(); };
}

}  // namespace

Bytes compress(Compression codec, BytesView plain, CompressionLevels levels) {
  Bytes out;
  switch (codec) {
    case Compression::none:
      out = plain;
      break;
    case Compression::gzip:
      out = gzip(plain, levels.gzip);
      break;
    case Compression::snappy:
      snappy::Compress(plain.data(), plain.size(), &out);
      break;
    case Compression::lz4: {
      LZ4F_preferences_t preferences{};
      preferences.compressionLevel = levels.lz4;
      preferences.frameInfo.blockMode = LZ4F_blockIndependent;  // Java's clients read no others
      out.resize(LZ4F_compressFrameBound(plain.size(), &preferences));
      out.resize(LZ4F_compressFrame(out.data(), out.size(), plain.data(), plain.size(), &preferences));
      break;
    }
    case Compression::zstd:
      out.resize(ZSTD_compressBound(plain.size()));
      out.resize(ZSTD_compress(out.data(), out.size(), plain.data(), plain.size(), levels.zstd));
      break;
  }
  return out;
}

Unpacker::Unpacker(Compression codec, BytesView packed, size_t bytes_max)
    : pieces_(pieces_of(codec, packed, bytes_max)), bytes_max_(bytes_max), left_(bytes_max) {}

Result<BytesView> Unpacker::next() {
  TRY(const BytesView piece, pieces_());
  if (piece.size() > left_) return beyond(bytes_max_);
  left_ -= piece.size();
  return piece;
}

Result<Bytes> decompress(Compression codec, BytesView packed, size_t bytes_max) {
  Unpacker unpacker(codec, packed, bytes_max);
  Bytes out;
  while (true) {
    TRY(const BytesView piece, unpacker.next());
    if (piece.empty()) return out;
    out += piece;
  }
}

}  // namespace asterism::kafka
