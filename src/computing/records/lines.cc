#include "computing/records/lines.h"

#include <bzlib.h>
#include <zlib.h>
#include <zstd.h>

#include <algorithm>
#include <span>

#include "base/buffer.h"
#include "base/utf8.h"

namespace asterism::computing {

/// A file may consist of several compressed streams.
class TextDecoder::Decompressor {
 public:
  virtual ~Decompressor() = default;
  /// Advances both views. False if the data is damaged.
  virtual bool run(BytesView& in, std::span<char>& out) = 0;
  bool between_streams = true;
};

namespace {

class GzipDecompressor final : public TextDecoder::Decompressor {
 public:
  GzipDecompressor() { inflateInit2(&stream_, 16 + MAX_WBITS); }
  ~GzipDecompressor() override { inflateEnd(&stream_); }
  bool run(BytesView& in, std::span<char>& out) override {
    stream_.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(in.data()));
    stream_.avail_in = static_cast<uInt>(in.size());
    stream_.next_out = reinterpret_cast<Bytef*>(out.data());
    stream_.avail_out = static_cast<uInt>(out.size());
    const int outcome = inflate(&stream_, Z_NO_FLUSH);
    in.remove_prefix(in.size() - stream_.avail_in);
    out = out.last(stream_.avail_out);
    between_streams = outcome == Z_STREAM_END;
    return between_streams ? inflateReset(&stream_) == Z_OK : outcome == Z_OK || outcome == Z_BUF_ERROR;
  }

 private:
  z_stream stream_{};
};

class Bzip2Decompressor final : public TextDecoder::Decompressor {
 public:
  Bzip2Decompressor() { BZ2_bzDecompressInit(&stream_, 0, 0); }
  ~Bzip2Decompressor() override { BZ2_bzDecompressEnd(&stream_); }
  bool run(BytesView& in, std::span<char>& out) override {
    stream_.next_in = const_cast<char*>(in.data());
    stream_.avail_in = static_cast<unsigned>(in.size());
    stream_.next_out = out.data();
    stream_.avail_out = static_cast<unsigned>(out.size());
    const int outcome = BZ2_bzDecompress(&stream_);
    in.remove_prefix(in.size() - stream_.avail_in);
    out = out.last(stream_.avail_out);
    between_streams = outcome == BZ_STREAM_END;
    if (!between_streams) return outcome == BZ_OK;
    BZ2_bzDecompressEnd(&stream_);
    return BZ2_bzDecompressInit(&stream_, 0, 0) == BZ_OK;
  }

 private:
  bz_stream stream_{};
};

class ZstdDecompressor final : public TextDecoder::Decompressor {
 public:
  static constexpr int window_log_max = 25;
  ZstdDecompressor() { ZSTD_DCtx_setParameter(stream_, ZSTD_d_windowLogMax, window_log_max); }
  ~ZstdDecompressor() override { ZSTD_freeDCtx(stream_); }
  bool run(BytesView& in, std::span<char>& out) override {
    ZSTD_inBuffer from{in.data(), in.size(), 0};
    ZSTD_outBuffer to{out.data(), out.size(), 0};
    const size_t outcome = ZSTD_decompressStream(stream_, &to, &from);
    in.remove_prefix(from.pos);
    out = out.subspan(to.pos);
    between_streams = outcome == 0;
    return ZSTD_isError(outcome) == 0;
  }

 private:
  ZSTD_DCtx* stream_ = ZSTD_createDCtx();
};

}  // namespace

uint64_t count_lines(BytesView lines) {
  // A count of eight bits lets the compiler compare a whole vector of bytes at a time.
  constexpr size_t block = 128;
  uint64_t count = 0;
  for (; lines.size() >= block; lines.remove_prefix(block)) {
    uint8_t in_block = 0;
    for (size_t i = 0; i < block; ++i) in_block += lines[i] == '\n' ? 1 : 0;
    count += in_block;
  }
  return count + static_cast<uint64_t>(std::ranges::count(lines, '\n'));
}

std::string excerpt(BytesView line) {
  constexpr size_t shown_bytes = 80;
  return fmt::format("\"{}{}\"", to_utf8(line.substr(0, shown_bytes)), line.size() > shown_bytes ? "..." : "");
}

Result<Bytes> LineCutter::cut(Bytes bytes, bool last) {
  if (after_return_ || bytes.contains('\r')) {
    size_t kept = 0;
    for (const char c : bytes)
      if (!std::exchange(after_return_, c == '\r') || c != '\n') bytes[kept++] = c == '\r' ? '\n' : c;
    bytes.resize(kept);
  }
  const size_t first_end = bytes.find('\n');
  if (rest_.size() + std::min(first_end, bytes.size()) > line_bytes_max)
    return fail(ErrorCode::too_large, "a line is longer than {} bytes", line_bytes_max);
  if (first_end == Bytes::npos && !last) {
    rest_ += bytes;
    return Bytes();
  }
  const size_t whole = last ? bytes.size() : bytes.rfind('\n') + 1;
  Bytes lines = std::exchange(rest_, bytes.substr(whole));
  bytes.resize(whole);
  lines = lines.empty() ? std::move(bytes) : joined(Buffers{std::move(lines), std::move(bytes)});
  if (!lines.empty() && !lines.ends_with('\n')) lines += '\n';
  return lines;
}

bool TextDecoder::is_compressed(std::string_view path) {
  return path.ends_with(".gz") || path.ends_with(".zst") || path.ends_with(".bz2");
}

TextDecoder::TextDecoder(std::string_view path, bool at_start, bool header)
    : at_start_(at_start), header_(at_start && header) {
  if (path.ends_with(".gz")) decompressor_ = std::make_unique<GzipDecompressor>();
  if (path.ends_with(".zst")) decompressor_ = std::make_unique<ZstdDecompressor>();
  if (path.ends_with(".bz2")) decompressor_ = std::make_unique<Bzip2Decompressor>();
}

TextDecoder::~TextDecoder() = default;

void TextDecoder::feed(Bytes bytes, bool last) {
  input_ = std::move(bytes);
  taken_ = 0;
  last_ = last;
}

Result<Bytes> TextDecoder::next() {
  Bytes plain;
  if (decompressor_) {
    plain.resize(step_bytes);
    BytesView in = BytesView(input_).substr(taken_);
    std::span<char> out(plain);
    for (bool again = more_output_; (again || !in.empty()) && !out.empty(); again = false)
      if (!decompressor_->run(in, out))
        return fail(ErrorCode::invalid_argument, "the data is damaged, or not compressed as the file's name says");
    taken_ = input_.size() - in.size();
    more_output_ = out.empty() && !decompressor_->between_streams;
    plain.resize(plain.size() - out.size());
  } else {
    plain = std::exchange(input_, {});
  }
  ended_ = last_ && taken_ == input_.size() && !more_output_;
  if (ended_ && decompressor_ && !decompressor_->between_streams)
    return fail(ErrorCode::invalid_argument, "the compressed data is cut off");
  TRY(Bytes lines, cutter_.cut(std::move(plain), ended_));
  if (lines.empty() || !std::exchange(at_start_, false)) return lines;
  if (lines.starts_with("\xff\xfe") || lines.starts_with("\xfe\xff"))
    return fail(ErrorCode::invalid_argument, "the text is in UTF-16: convert it with iconv -f utf-16 -t utf-8");
  lines.erase(0, header_ ? lines.find('\n') + 1 : lines.starts_with("\xef\xbb\xbf") ? 3 : 0);
  return lines;
}

}  // namespace asterism::computing
