// Numbers as Redis reads them from arguments and values. Pure.
#pragma once

#include <optional>

#include "base/bytes.h"

namespace asterism::keys::resp {

/// Only the shortest form: no sign +, no leading zero, no space.
std::optional<int64_t> parse_integer(BytesView text);
/// Also "inf", "+1e3" and ".5", but not "nan".
std::optional<double> parse_double(BytesView text);

}  // namespace asterism::keys::resp
