#include "services/streams/records/saved_text.h"

#include "engine/base/utf8.h"

namespace asterism::streams {

namespace {

constexpr int zstd_window_bits_max = 25;

int32_t code_point_of_1252(uint8_t byte) {
  constexpr std::u16string_view from_0x80 = u"€\x81‚ƒ„…†‡ˆ‰Š‹Œ\x8dŽ\x8f\x90‘’“”•–—˜™š›œ\x9džŸ";
  static_assert(from_0x80.size() == 32);
  return byte >= 0x80 && byte < 0xa0 ? from_0x80[byte - 0x80] : byte;
}

}  // namespace

Result<SavedText> SavedText::create(BytesView begin, bool is_windows_1252) {
  for (const BytesView mark : {BytesView("PK\3\4"),
                               BytesView("\xfd"
                                         "7zX"),
                               BytesView("Obj\1"), BytesView("\xff\xfe\0\0", 4)})
    if (begin.starts_with(mark))
      return fail(ErrorCode::invalid_argument,
                  "it is a zip, xlsx, xz, Avro or UTF-32 file; a table reads text, also in gzip or zstd");
  SavedText saved;
  saved.is_windows_1252_ = is_windows_1252;
  // The second is a frame that is skipped, with which pzstd begins.
  saved.is_zstd_ = begin.starts_with("\x28\xb5\x2f\xfd") || begin.starts_with("\x50\x2a\x4d\x18");
  if (saved.is_zstd_)
    saved.decompressor_ = Decompressor::create(Decompressor::Format::zstd, zstd_window_bits_max);
  else if (begin.starts_with("\x1f\x8b"))
    saved.decompressor_ = Decompressor::create(Decompressor::Format::gzip);
  else
    saved.find_encoding(begin);
  return saved;
}

void SavedText::find_encoding(BytesView begin) {
  const bool has_one_zero = begin.size() >= 2 && (begin[0] == 0) != (begin[1] == 0);
  if (begin.starts_with("\xff\xfe") || (has_one_zero && begin[1] == 0))
    encoding_ = Encoding::utf16_le;
  else if (begin.starts_with("\xfe\xff") || has_one_zero)
    encoding_ = Encoding::utf16_be;
  else
    encoding_ = is_windows_1252_ && !begin.starts_with("\xef\xbb\xbf") ? Encoding::windows_1252 : Encoding::utf8;
}

/// A lone surrogate becomes bytes that are no UTF-8, so its record is bad.
void SavedText::transcode(Bytes& text) {
  if (encoding_ == Encoding::utf8) text += unpacked_;
  if (encoding_ == Encoding::windows_1252)
    for (const char byte : unpacked_) append_code_point(text, code_point_of_1252(static_cast<uint8_t>(byte)));
  if (encoding_ == Encoding::utf8 || encoding_ == Encoding::windows_1252) return unpacked_.clear();
  const auto unit_at = [&](size_t at) -> int32_t {
    const char* bytes = unpacked_.data() + at;
    return encoding_ == Encoding::utf16_le ? load_little_endian<uint16_t>(bytes) : load_big_endian<uint16_t>(bytes);
  };
  size_t at = 0;
  for (; at + 2 <= unpacked_.size(); at += 2) {
    int32_t code = unit_at(at);
    const bool is_high = is_high_surrogate(code);
    if (is_high && at + 4 > unpacked_.size()) break;
    if (is_high && is_low_surrogate(unit_at(at + 2))) code = from_surrogates(code, unit_at(at += 2));
    append_code_point(text, code);
  }
  unpacked_.erase(0, at);
}

/// Writes at most piece_bytes to `out`, and returns their number.
Result<size_t> SavedText::unpack(BytesView& packed, char* out) {
  if (packed.empty() && decompressor_->is_between_streams()) return 0;
  // Empty blocks have no output, so the input of a step is bounded too.
  const size_t offered = std::min(packed.size(), piece_bytes);
  BytesView in = packed.substr(0, offered);
  std::span<char> room(out, piece_bytes);
  if (!decompressor_->step(in, room)) {
    if (!is_zstd_) return fail(ErrorCode::invalid_argument, "its gzip is damaged");
    return fail(ErrorCode::invalid_argument, "its zstd is damaged, or has a window of more than {} MiB",
                1 << (zstd_window_bits_max - 20));
  }
  packed.remove_prefix(offered - in.size());
  return piece_bytes - room.size();
}

Result<bool> SavedText::decode(BytesView& saved, Bytes& text) {
  size_t added = std::min(saved.size(), piece_bytes);
  if (decompressor_ == nullptr) {
    unpacked_ += saved.substr(0, added);
    saved.remove_prefix(added);
  } else {
    Result<size_t> unpacked = 0;
    const size_t before = unpacked_.size();
    unpacked_.resize_and_overwrite(before + piece_bytes, [&](char* data, size_t) {
      unpacked = unpack(saved, data + before);
      return before + unpacked.value_or(0);
    });
    TRY(added, std::move(unpacked));
  }
  if (encoding_ == Encoding::unknown && unpacked_.size() >= first_bytes) find_encoding(unpacked_);
  if (encoding_ != Encoding::unknown) transcode(text);
  return added == piece_bytes;
}

Status SavedText::finish(Bytes& text) {
  if (encoding_ == Encoding::unknown) find_encoding(unpacked_);
  transcode(text);
  if (unpacked_.empty() && (decompressor_ == nullptr || decompressor_->is_between_streams())) return {};
  return fail(ErrorCode::invalid_argument, "it is cut off");
}

}  // namespace asterism::streams
