// Structured data that people sign (EIP-712).
#pragma once

#include <boost/json.hpp>

#include "engine/base/result.h"
#include "services/ledgers/types.h"

namespace asterism::ledgers {

/// How deep data may be nested, and over how many steps types may refer to one another.
inline constexpr int typed_data_depth_max = 32;
/// Bytes of the descriptions that are hashed: one for each type in use, with all types that it refers to.
inline constexpr size_t described_types_bytes_max = 1 << 20;

/// What is signed of an object with types, domain, primaryType and message. Errors: invalid_argument.
Result<Hash> typed_data_hash(const boost::json::value& data);

}  // namespace asterism::ledgers
