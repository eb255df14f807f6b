// Numbers in at most five characters, for the columns of `top` and `status`.
#pragma once

#include <string>

namespace asterism {

/// "0", "2.5", "99", "1.2k".
std::string short_amount(double value);
/// "812B", "5.0M", in powers of 1,024.
std::string short_bytes(double value);
/// "0.25", "12".
std::string short_milliseconds(double value);

}  // namespace asterism
