#include "engine/base/decompressor.h"

#include <bzlib.h>
#include <lz4frame.h>
#include <zlib.h>
#include <zstd.h>

#include <algorithm>
#include <climits>
#include <utility>

#include "engine/base/assert.h"

namespace asterism {
namespace {

/// Calls `run` with the views in the stream of zlib or bzip2, which name their fields alike, and advances the views.
template <class Stream>
int run_on_views(Stream& stream, BytesView& packed, std::span<char>& room, const auto& run) {
  const auto offered = static_cast<unsigned>(std::min<size_t>(packed.size(), UINT_MAX));
  stream.next_in = reinterpret_cast<decltype(stream.next_in)>(const_cast<char*>(packed.data()));
  stream.avail_in = offered;
  stream.next_out = reinterpret_cast<decltype(stream.next_out)>(room.data());
  stream.avail_out = static_cast<unsigned>(room.size());
  const int outcome = run();
  packed.remove_prefix(offered - stream.avail_in);
  room = room.last(stream.avail_out);
  return outcome;
}

class ZlibDecompressor final : public Decompressor {
 public:
  explicit ZlibDecompressor(int window_bits) : has_header_(window_bits > 0) {
    ASSERT(inflateInit2(&stream_, window_bits) == Z_OK);
  }
  ~ZlibDecompressor() override { inflateEnd(&stream_); }

  bool step(BytesView& packed, std::span<char>& room) override {
    // Zeros may pad a file behind a stream, as in tape archives.
    if (may_be_padded_ && packed.starts_with('\0')) {
      packed.remove_prefix(std::min(packed.find_first_not_of('\0'), packed.size()));
      return true;
    }
    const int outcome = run_on_views(stream_, packed, room, [&] { return inflate(&stream_, Z_NO_FLUSH); });
    is_between_streams_ = outcome == Z_STREAM_END;
    may_be_padded_ = has_header_ && is_between_streams_;
    return is_between_streams_ ? inflateReset(&stream_) == Z_OK : outcome == Z_OK || outcome == Z_BUF_ERROR;
  }

 private:
  const bool has_header_;
  bool may_be_padded_ = false;
  z_stream stream_{};
};

class Bzip2Decompressor final : public Decompressor {
 public:
  Bzip2Decompressor() { ASSERT(BZ2_bzDecompressInit(&stream_, 0, 0) == BZ_OK); }
  ~Bzip2Decompressor() override { BZ2_bzDecompressEnd(&stream_); }

  bool step(BytesView& packed, std::span<char>& room) override {
    const int outcome = run_on_views(stream_, packed, room, [&] { return BZ2_bzDecompress(&stream_); });
    is_between_streams_ = outcome == BZ_STREAM_END;
    if (!is_between_streams_) return outcome == BZ_OK;
    BZ2_bzDecompressEnd(&stream_);
    return BZ2_bzDecompressInit(&stream_, 0, 0) == BZ_OK;
  }

 private:
  bz_stream stream_{};
};

class ZstdDecompressor final : public Decompressor {
 public:
  explicit ZstdDecompressor(int window_bits_max) {
    ASSERT(context_ != nullptr);
    ZSTD_DCtx_setParameter(context_, ZSTD_d_windowLogMax, window_bits_max);
  }
  ~ZstdDecompressor() override { ZSTD_freeDCtx(context_); }

  bool step(BytesView& packed, std::span<char>& room) override {
    ZSTD_inBuffer from{packed.data(), packed.size(), 0};
    ZSTD_outBuffer to{room.data(), room.size(), 0};
    const size_t outcome = ZSTD_decompressStream(context_, &to, &from);
    packed.remove_prefix(from.pos);
    room = room.subspan(to.pos);
    is_between_streams_ = outcome == 0;
    return !ZSTD_isError(outcome);
  }

 private:
  ZSTD_DCtx* const context_ = ZSTD_createDCtx();
};

class Lz4Decompressor final : public Decompressor {
 public:
  Lz4Decompressor() { ASSERT(!LZ4F_isError(LZ4F_createDecompressionContext(&context_, LZ4F_VERSION))); }
  ~Lz4Decompressor() override { LZ4F_freeDecompressionContext(context_); }

  bool step(BytesView& packed, std::span<char>& room) override {
    size_t taken = packed.size(), written = room.size();
    const size_t outcome = LZ4F_decompress(context_, room.data(), &written, packed.data(), &taken, nullptr);
    packed.remove_prefix(taken);
    room = room.subspan(written);
    is_between_streams_ = outcome == 0;
    return !LZ4F_isError(outcome);
  }

 private:
  LZ4F_dctx* context_ = nullptr;
};

}  // namespace

std::unique_ptr<Decompressor> Decompressor::create(Format format, int zstd_window_bits_max) {
  switch (format) {
    case Format::gzip:
      return std::make_unique<ZlibDecompressor>(16 + MAX_WBITS);
    case Format::gzip_or_zlib:
      return std::make_unique<ZlibDecompressor>(32 + MAX_WBITS);
    case Format::deflate:
      return std::make_unique<ZlibDecompressor>(-MAX_WBITS);
    case Format::zstd:
      return std::make_unique<ZstdDecompressor>(zstd_window_bits_max);
    case Format::lz4:
      return std::make_unique<Lz4Decompressor>();
    case Format::bzip2:
      return std::make_unique<Bzip2Decompressor>();
  }
  std::unreachable();
}

Result<BytesView> Decompressor::read(BytesView& packed, std::span<char> room) {
  for (std::span<char> left = room; step(packed, left);) {
    const size_t written = room.size() - left.size();
    if (written > 0 || is_between_streams_) return BytesView(room.data(), written);
    if (packed.empty()) break;
  }
  return fail(ErrorCode::corrupt, "compressed data are malformed");
}

Result<Bytes> decompress_stream(Decompressor::Format format, BytesView packed, size_t bytes_max) {
  constexpr size_t step_bytes_max = 256 << 10;
  const std::unique_ptr<Decompressor> decompressor = Decompressor::create(format);
  Bytes plain;
  do {
    const size_t before = plain.size();
    plain.resize(before + std::min(before + packed.size() + 1, step_bytes_max));
    TRY(const BytesView piece, decompressor->read(packed, std::span(plain).subspan(before)));
    plain.resize(before + piece.size());
    if (plain.size() > bytes_max)
      return fail(ErrorCode::too_large, "compressed data take more than {} bytes", bytes_max);
  } while (!decompressor->is_between_streams());
  return plain;
}

}  // namespace asterism
