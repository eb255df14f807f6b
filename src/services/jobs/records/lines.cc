#include "services/jobs/records/lines.h"

#include <algorithm>
#include <span>

#include "engine/base/buffer.h"
#include "engine/base/utf8.h"

namespace asterism::jobs {

namespace {

/// Errors: invalid_argument if a file that begins so is no text in UTF-8 or a similar encoding.
Status check_is_text(BytesView start) {
  using namespace std::string_view_literals;
  if (start.starts_with("\xff\xfe") || start.starts_with("\xfe\xff"))
    return fail(ErrorCode::invalid_argument, "the text is in UTF-16: convert it with iconv -f utf-16 -t utf-8");
  const auto refuse = [](std::string_view what) {
    return fail(ErrorCode::invalid_argument,
                "the file is no text, but {} (-D asterism.input.binary=true reads it anyway)", what);
  };
  constexpr std::pair<BytesView, BytesView> marks[] = {{"\x1f\x8b", "gzip, whose name must end in .gz"},
                                                       {"\x78\x9c", "zlib, whose name must end in .deflate"},
                                                       {"\x78\xda", "zlib, whose name must end in .deflate"},
                                                       {"\x78\x01", "zlib, whose name must end in .deflate"},
                                                       {"\x28\xb5\x2f\xfd", "zstd, whose name must end in .zst"},
                                                       {"\xfd\x37zXZ", "xz"},
                                                       {"\x04\x22\x4d\x18", "LZ4"},
                                                       {"\xff\x06\0\0sNaPpY"sv, "Snappy"},
                                                       {"\x89LZO", "LZO"},
                                                       {"PK\x03\x04", "a zip archive"},
                                                       {"PAR1\x15", "Parquet"},
                                                       {"Obj\x01", "Avro"},
                                                       {"SEQ\x06", "a SequenceFile"},
                                                       {"%PDF-", "PDF"}};
  for (const auto& [mark, format] : marks)
    if (start.starts_with(mark)) return refuse(format);
  if (start.starts_with("BZh") && start.find("1AY&SY") == 4) return refuse("bzip2, whose name must end in .bz2");
  constexpr size_t examined_bytes = 1024;
  if (start.substr(0, examined_bytes).contains('\0')) return refuse("binary: it has zero bytes");
  return {};
}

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
  if (!keeps_ends_ && (after_return_ || bytes.contains('\r'))) {
    size_t kept = 0;
    for (const char c : bytes)
      if (!std::exchange(after_return_, c == '\r') || c != '\n') bytes[kept++] = c == '\r' ? '\n' : c;
    bytes.resize(kept);
  }
  const size_t first_end = keeps_ends_ ? bytes.find_first_of("\r\n") : bytes.find('\n');
  if (rest_.size() + std::min(first_end, bytes.size()) > line_bytes_max)
    return fail(ErrorCode::too_large, "a line is longer than {} bytes", line_bytes_max);
  if (first_end == Bytes::npos && !last) {
    rest_ += bytes;
    return Bytes();
  }
  const size_t whole = last ? bytes.size() : bytes.find_last_of("\r\n") + 1;
  Bytes lines = std::exchange(rest_, bytes.substr(whole));
  bytes.resize(whole);
  lines = lines.empty() ? std::move(bytes) : joined(Buffers{std::move(lines), std::move(bytes)});
  if (last && !lines.empty() && !lines.ends_with('\n')) lines += '\n';
  return lines;
}

bool TextDecoder::is_compressed(std::string_view path) {
  return path.ends_with(".gz") || path.ends_with(".deflate") || path.ends_with(".zst") || path.ends_with(".bz2");
}

TextDecoder::TextDecoder(std::string_view path, Options options) : cutter_(options.keeps_ends), options_(options) {
  using enum Decompressor::Format;
  constexpr int zstd_window_bits_max = 25;
  // Hadoop's .deflate files have zlib's format.
  if (path.ends_with(".gz") || path.ends_with(".deflate")) decompressor_ = Decompressor::create(gzip_or_zlib);
  if (path.ends_with(".zst")) decompressor_ = Decompressor::create(zstd, zstd_window_bits_max);
  if (path.ends_with(".bz2")) decompressor_ = Decompressor::create(bzip2);
}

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
      if (!decompressor_->step(in, out))
        return fail(ErrorCode::invalid_argument, "the data is damaged, or not compressed as the file's name says");
    taken_ = input_.size() - in.size();
    more_output_ = out.empty() && !decompressor_->is_between_streams();
    plain.resize(plain.size() - out.size());
  } else {
    plain = std::exchange(input_, {});
  }
  ended_ = last_ && taken_ == input_.size() && !more_output_;
  if (ended_ && decompressor_ && !decompressor_->is_between_streams())
    return fail(ErrorCode::invalid_argument, "the compressed data is cut off");
  TRY(Bytes lines, cutter_.cut(std::move(plain), ended_));
  if (lines.empty() || !std::exchange(options_.at_start, false)) return lines;
  if (!options_.binary) TRY_STATUS(check_is_text(lines));
  lines.erase(0, options_.drops_header ? lines.find('\n') + 1 : lines.starts_with("\xef\xbb\xbf") ? 3 : 0);
  return lines;
}

}  // namespace asterism::jobs
