// The text formats of bytea and uuid.
#pragma once

#include "engine/base/bytes.h"
#include "services/streams/types/error.h"

namespace asterism::streams {

inline constexpr size_t uuid_bytes = 16;

/// Takes the hex format ("\x0aff") and the escape format.
SqlResult<Bytes> parse_bytea(std::string_view text);
/// Pairs of digits, with any white space between them.
SqlResult<Bytes> parse_hex(std::string_view text);
/// Bytes as they are, but for "\\" and octal escapes such as "\377".
SqlResult<Bytes> parse_escaped(std::string_view text);
void append_bytea(BytesView bytes, std::string& out);

SqlResult<Bytes> parse_uuid(std::string_view text);
void append_uuid(BytesView bytes, std::string& out);

}  // namespace asterism::streams
