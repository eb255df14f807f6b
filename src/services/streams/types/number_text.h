// The text formats of integers and floats.
#pragma once

#include "services/streams/types/error.h"
#include "services/streams/types/type.h"

namespace asterism::streams {

/// Errors of both: invalid_text_representation, numeric_value_out_of_range.
SqlResult<int64_t> parse_integer(Type type, std::string_view text);
SqlResult<double> parse_float(Type type, std::string_view text);

/// With leading zeros up to `width` digits.
void append_integer(int64_t value, std::string& out, size_t width = 0);
/// The shortest text that reads back as the same value.
void append_float(Type type, double value, std::string& out);

}  // namespace asterism::streams
