// Terms as JSON, for the command line and for Lua's module `json`. Pure.
#pragma once

#include <boost/json/fwd.hpp>

#include "application/erlang/term.h"
#include "base/result.h"

namespace asterism::application {

/// Tuples become arrays; atoms other than true, false and nil become strings, as do pids and references. Bytes that are
/// no UTF-8 become U+FFFD.
std::string term_to_json(const Term& term);
/// Strings become binaries. Errors: invalid_argument, too_large (message_limits).
Result<Term> term_from_json(std::string_view text);
/// The same for JSON that is parsed already.
Result<Term> term_from_parsed(const boost::json::value& value);

}  // namespace asterism::application
