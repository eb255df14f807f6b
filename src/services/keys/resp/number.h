// Numbers as Redis reads them from arguments and values. Pure.
#pragma once

#include <optional>

#include "engine/base/bytes.h"

namespace asterism::keys::resp {

/// Only the shortest form: no sign +, no leading zero, no space.
std::optional<int64_t> parse_integer(BytesView text);
/// Also "inf", "+1e3" and ".5", but not "nan".
std::optional<double> parse_double(BytesView text);
/// The sum of two texts that parse_double() accepts, for INCRBYFLOAT: exact to 17 decimals below 10^20, so that 0.1 and
/// 0.2 give 0.3 as with Redis's long double, but on every processor. None where it is not finite.
std::optional<std::string> add_decimals(BytesView first, BytesView second);

}  // namespace asterism::keys::resp
