// Bytes as text whose first character names the alphabet (multibase). Pure.
#pragma once

#include <optional>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::content {

/// The values are the prefixes.
enum class Multibase : char {
  base16 = 'f',
  base16upper = 'F',
  base32 = 'b',
  base32upper = 'B',
  base36 = 'k',
  base36upper = 'K',
  base58btc = 'z',
  base64 = 'm',
  base64url = 'u',
};

/// By its name, such as "base32".
std::optional<Multibase> multibase_named(std::string_view name);

/// Without the prefix. Base 36 and 58 take quadratic time.
std::string to_digits(Multibase base, BytesView bytes);
/// Errors: invalid_argument, also for more than 2,048 digits of base 36 or 58.
Result<Bytes> from_digits(Multibase base, std::string_view digits);

std::string to_multibase(Multibase base, BytesView bytes);
/// Errors: invalid_argument.
Result<Bytes> from_multibase(std::string_view text);

}  // namespace asterism::content
