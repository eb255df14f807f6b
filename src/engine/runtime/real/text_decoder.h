// Text of any encoding that the system knows, to UTF-8.
#pragma once

#include <iconv.h>

#include <string>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism {

/// "UTF-8", "UTF-16LE", "UTF-16BE", "UTF-32LE" or "UTF-32BE" where the text begins with its byte order mark, else
/// empty.
std::string marked_encoding(BytesView begin);
/// "UTF-16LE" or "UTF-16BE" where every other byte of much text is zero, else empty.
std::string unmarked_encoding(BytesView begin);

/// The byte order mark in UTF-8.
inline constexpr BytesView byte_order_mark = "\xEF\xBB\xBF";

/// Decodes piece by piece. UTF-8 passes through as it is, whatever it holds.
class TextDecoder {
 public:
  TextDecoder() = default;  // of UTF-8
  TextDecoder(TextDecoder&& other) noexcept;
  TextDecoder& operator=(TextDecoder&& other) noexcept;
  ~TextDecoder();

  /// By a name that iconv knows, such as windows-1252. Errors: invalid_argument.
  static Result<TextDecoder> create(const std::string& encoding);

  bool is_utf8() const { return converter_ == nullptr; }
  /// A character that is not whole waits for the next piece. Errors: corrupt, which says where.
  Result<Bytes> decode(Bytes piece, bool last);

 private:
  std::string encoding_;
  iconv_t converter_ = nullptr;
  Bytes rest_;
  uint64_t offset_ = 0;  // of rest_ in the text
};

/// Decodes text by its byte order mark, or else as `otherwise`, and leaves the mark away. The first piece must hold it.
class MarkedDecoder {
 public:
  explicit MarkedDecoder(std::string otherwise) : otherwise_(std::move(otherwise)) {}
  Result<Bytes> decode(Bytes piece, bool last);

 private:
  std::string otherwise_;
  bool first_ = true;
  TextDecoder decoder_;
};

}  // namespace asterism
