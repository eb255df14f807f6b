// Bencoding (BEP 3). Pure.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::swarms {

/// A decoded value. It refers to the bytes that it was decoded from.
struct Bencoded {
  static constexpr size_t depth_max = 80;
  enum class Kind : uint8_t { none, number, text, list, dictionary };

  Kind kind = Kind::none;
  int64_t number = 0;
  BytesView text{};  // of a text
  BytesView key{};   // within a dictionary
  BytesView raw{};   // the whole encoding
  std::vector<Bencoded> items{};

  /// A missing member has the kind `none`, no text and no items.
  const Bencoded& operator[](BytesView name) const;
  explicit operator bool() const { return kind != Kind::none; }
  /// Nothing unless it is a number from 0 to `most`.
  std::optional<uint64_t> up_to(uint64_t most) const;
  /// The texts of a list, or the one text that it is.
  std::vector<std::string> texts() const;
};

/// Decodes the value at the front of `in`; its `raw` says where it ends. Errors: corrupt, too_large.
Result<Bencoded> bdecode(BytesView in, size_t values_max = 4096);

/// The caller writes the keys of a dictionary in order.
class Bencoder {
 public:
  Bencoder& dictionary() { return raw("d"); }
  Bencoder& list() { return raw("l"); }
  Bencoder& end() { return raw("e"); }
  Bencoder& text(BytesView value) { return raw(std::to_string(value.size())).raw(":").raw(value); }
  Bencoder& number(uint64_t value) { return raw("i").raw(std::to_string(value)).raw("e"); }
  Bencoder& text(BytesView key, BytesView value) { return text(key).text(value); }
  Bencoder& number(BytesView key, uint64_t value) { return text(key).number(value); }
  Bencoder& texts(BytesView key, std::span<const std::string> values);
  Bencoder& raw(BytesView encoded) {
    out_.append(encoded);
    return *this;
  }
  Bytes take() { return std::move(out_); }

 private:
  Bytes out_;
};

}  // namespace asterism::swarms
