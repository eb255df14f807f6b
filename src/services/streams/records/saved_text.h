// The text of a file that may be compressed, or in another encoding than UTF-8.
#pragma once

#include <memory>

#include "engine/base/bytes.h"
#include "engine/base/decompressor.h"
#include "engine/base/result.h"

namespace asterism::streams {

/// Takes a file from its beginning on, piece by piece. It knows gzip, zstd and UTF-16 by their first bytes.
class SavedText {
 public:
  static constexpr size_t first_bytes = 4, piece_bytes = 128 << 10;

  /// `begin` is the file's first_bytes, or all of it. Errors: invalid_argument, for formats that are absent.
  static Result<SavedText> create(BytesView begin, bool is_windows_1252);

  /// The text is the file as it is.
  bool is_plain() const { return decompressor_ == nullptr && encoding_ == Encoding::utf8; }
  /// Takes some of `saved` off its front, and appends the text of about piece_bytes at most. Yields whether it may have
  /// more without further bytes. Errors: invalid_argument.
  Result<bool> decode(BytesView& saved, Bytes& text);
  /// At the file's end. Errors: invalid_argument, if it is cut off.
  Status finish(Bytes& text);

 private:
  enum class Encoding : uint8_t { unknown, utf8, utf16_le, utf16_be, windows_1252 };

  SavedText() = default;
  void find_encoding(BytesView begin);
  Result<size_t> unpack(BytesView& packed, char* out);
  void transcode(Bytes& text);

  std::unique_ptr<Decompressor> decompressor_;
  bool is_zstd_ = false, is_windows_1252_ = false;
  Encoding encoding_ = Encoding::unknown;
  Bytes unpacked_;  // what transcode() has not taken yet
};

}  // namespace asterism::streams
