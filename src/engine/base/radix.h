// The steps of Base32, Base58 and their kin. A number is a row of digits, one in each byte, the highest first.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "engine/base/bytes.h"

namespace asterism {

/// RFC 4648 in lower case, and Bitcoin's.
inline constexpr std::string_view base32_digits = "abcdefghijklmnopqrstuvwxyz234567";
inline constexpr std::string_view base58_digits = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz";

/// Leading zeros stay as many. It takes quadratic time, so callers limit the length.
Bytes change_radix(BytesView digits, size_t from, size_t to);
/// Cuts groups of `from` bits into groups of `to` bits. Bits that are left over make a last group only if `pads`.
Bytes regroup_bits(BytesView groups, unsigned from, unsigned to, bool pads);

std::string spell_digits(Bytes digits, std::string_view alphabet);
/// None where a letter is not in the alphabet.
std::optional<Bytes> read_digits(std::string_view text, std::string_view alphabet);

}  // namespace asterism
