// Integers beyond 64 bits, which are opaque terms, as decimal text. Pure.
#pragma once

#include "services/applications/erlang/term.h"

namespace asterism::applications {

/// Limits the time that a conversion takes.
inline constexpr size_t big_integer_digits_max = 1000;

/// [-]digits. None for another term, or for more digits than the limit.
std::optional<std::string> big_integer_text(const Term& term);
/// From [-]digits, which must be beyond 64 bits and within the limit.
Term big_integer_from(std::string_view text);

}  // namespace asterism::applications
