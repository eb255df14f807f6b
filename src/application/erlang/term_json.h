// Terms as JSON, for the command line and for Lua's module `json`. Pure.
#pragma once

#include "application/erlang/term.h"
#include "base/result.h"

namespace asterism::application {

/// Tuples become arrays; atoms other than true, false and nil become strings, as do pids and references. Bytes that are
/// no UTF-8 become U+FFFD.
std::string term_to_json(const Term& term);
/// Strings become binaries. Errors: invalid_argument, too_large (message_limits).
Result<Term> term_from_json(std::string_view text);

}  // namespace asterism::application
