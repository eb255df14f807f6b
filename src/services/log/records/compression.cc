#include "services/log/records/compression.h"

#include <lz4frame.h>
#include <snappy.h>
#include <zlib.h>
#include <zstd.h>

#include <memory>

#include "engine/base/assert.h"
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

/// `go_on(room, size, done)` writes what comes next and sets `done` at the end: it returns the bytes written, or
/// nothing where the input is malformed.
template <class GoOn>
Pieces in_steps(GoOn go_on) {
  return [go_on = std::move(go_on), room = Bytes(Unpacker::piece_bytes, '\0'),
          done = false]() mutable -> Result<BytesView> {
    size_t written = 0;
    while (written == 0 && !done) {
      const std::optional<size_t> more = go_on(room.data(), room.size(), done);
      if (!more) return malformed();
      written = *more;
    }
    return BytesView(room).substr(0, written);
  };
}

Pieces gzip_pieces(BytesView packed) {
  constexpr int gzip_window = 15 + 16;
  std::unique_ptr<z_stream, void (*)(z_stream*)> stream(new z_stream{}, [](z_stream* ended) {
    inflateEnd(ended);
    delete ended;
  });
  ASSERT(inflateInit2(stream.get(), gzip_window) == Z_OK);
  stream->next_in = reinterpret_cast<Bytef*>(const_cast<char*>(packed.data()));
  stream->avail_in = static_cast<uInt>(packed.size());
  return in_steps([stream = std::move(stream)](char* to, size_t size, bool& done) -> std::optional<size_t> {
    stream->next_out = reinterpret_cast<Bytef*>(to);
    stream->avail_out = static_cast<uInt>(size);
    const int status = inflate(stream.get(), Z_NO_FLUSH);
    done = status == Z_STREAM_END;
    if (!done && status != Z_OK) return std::nullopt;
    return size - stream->avail_out;
  });
}

Pieces lz4_pieces(BytesView packed) {
  LZ4F_dctx* made = nullptr;
  ASSERT(!LZ4F_isError(LZ4F_createDecompressionContext(&made, LZ4F_VERSION)));
  std::unique_ptr<LZ4F_dctx, size_t (*)(LZ4F_dctx*)> context(made, LZ4F_freeDecompressionContext);
  return in_steps(
      [context = std::move(context), packed](char* to, size_t size, bool& done) mutable -> std::optional<size_t> {
        size_t taken = packed.size();
        const size_t left = LZ4F_decompress(context.get(), to, &size, packed.data(), &taken, nullptr);
        packed.remove_prefix(taken);
        done = left == 0;
        if (LZ4F_isError(left) || (!done && size == 0 && packed.empty())) return std::nullopt;
        return size;
      });
}

Pieces zstd_pieces(BytesView packed) {
  std::unique_ptr<ZSTD_DStream, size_t (*)(ZSTD_DStream*)> stream(ZSTD_createDStream(), ZSTD_freeDStream);
  return in_steps([stream = std::move(stream), in = ZSTD_inBuffer{packed.data(), packed.size(), 0}](
                      char* to, size_t size, bool& done) mutable -> std::optional<size_t> {
    ZSTD_outBuffer out{to, size, 0};
    const size_t left = ZSTD_decompressStream(stream.get(), &out, &in);
    done = left == 0;
    if (ZSTD_isError(left) || (!done && out.pos == 0 && in.pos == in.size)) return std::nullopt;
    return out.pos;
  });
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
      return gzip_pieces(packed);
    case Compression::snappy:
      return snappy_pieces(packed, bytes_max);
    case Compression::lz4:
      return lz4_pieces(packed);
    case Compression::zstd:
      return zstd_pieces(packed);
  }
  return [] -> Result<BytesView> { return malformed(); };
}

}  // namespace

Bytes compress(Compression codec, BytesView plain) {
  Bytes out;
  switch (codec) {
    case Compression::none:
      out = plain;
      break;
    case Compression::gzip:
      out = gzip(plain);
      break;
    case Compression::snappy:
      snappy::Compress(plain.data(), plain.size(), &out);
      break;
    case Compression::lz4:
      out.resize(LZ4F_compressFrameBound(plain.size(), nullptr));
      out.resize(LZ4F_compressFrame(out.data(), out.size(), plain.data(), plain.size(), nullptr));
      break;
    case Compression::zstd:
      out.resize(ZSTD_compressBound(plain.size()));
      out.resize(ZSTD_compress(out.data(), out.size(), plain.data(), plain.size(), ZSTD_CLEVEL_DEFAULT));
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
