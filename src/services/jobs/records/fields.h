// Values of a table's columns as fields of a line: \t, \n and \r stand for those characters.
#pragma once

#include "engine/base/bytes.h"

namespace asterism::jobs {

/// Where Spec::marks_empty_texts(), this field is an empty text, and an empty field is null.
inline constexpr BytesView empty_text_field = "\\e";

/// A backslash is doubled only where unescape_field() would take it for the start of an escape.
void append_escaped_field(BytesView value, Bytes& line);
Bytes unescape_field(BytesView field);

}  // namespace asterism::jobs
