// Calls of contracts as people type them, and what they return: "transfer(address,uint256)(bool)" names the function,
// its parameters and, optionally, its results.
#pragma once

#include <string>
#include <vector>

#include "engine/base/result.h"
#include "services/ledgers/types.h"

namespace asterism::ledgers {

// Types are address, bool, string, bytes, and uint, int and bytes of all sizes. Errors: invalid_argument; unsupported
// (arrays and tuples).

/// With "constructor(…)" the arguments alone.
Result<Bytes> encode_call(std::string_view signature, const std::vector<std::string>& arguments);
/// One text for each result that the signature names; none where it names none.
Result<std::vector<std::string>> decode_results(std::string_view signature, BytesView output);

}  // namespace asterism::ledgers
