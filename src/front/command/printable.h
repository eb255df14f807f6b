// Text that users or other processes wrote, made safe to show on a terminal. Pure.
#pragma once

#include <string>
#include <string_view>

namespace asterism {

/// Writes as escapes what could steer a terminal or hide text: control characters (\n, \t, \r, \x1b, \u009b), Unicode's
/// line separators and changes of direction (\u202e), and bytes that are no UTF-8 (\xff). Backslashes stay as they are,
/// so a second call changes nothing, and the result is for people only.
std::string printable(std::string_view text);
/// As printable(), but line feeds stay.
std::string printable_paragraph(std::string_view text);
/// Without the CRs and LFs at its end, which printable() would show.
std::string_view without_line_end(std::string_view text);

}  // namespace asterism
