// Terms as JSON, for the command line and for Lua's module `json`. Pure.
#pragma once

#include "engine/base/result.h"
#include "services/applications/erlang/term.h"

namespace asterism::applications {

/// 19.99, or 1.999E1. Both are exact.
enum class FloatNotation : uint8_t { plain, scientific };

/// For users' values. Numbers keep every digit, and a float stays one. Tuples become arrays; atoms other than true,
/// false and nil become strings, as do pids, references, and numbers that are keys. Errors: invalid_argument for bytes
/// that are no UTF-8, keys that would become equal, and terms that JSON lacks; too_large as soon as the text exceeds
/// `bytes_max`.
Result<std::string> term_to_exact_json(const Term& term, FloatNotation notation = FloatNotation::plain,
                                       size_t bytes_max = SIZE_MAX);
/// For reports. It writes as text what term_to_exact_json() refuses, and U+FFFD for bytes that are no UTF-8.
std::string term_to_json(const Term& term);
/// Strings become binaries. Errors: invalid_argument, also beyond 32 levels; too_large (message_limits).
Result<Term> term_from_json(std::string_view text);

}  // namespace asterism::applications
