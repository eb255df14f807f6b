// The values of a Bind message. Pure.
#pragma once

#include "services/streams/types/value.h"

namespace asterism::streams::postgres {

inline constexpr size_t array_elements_max = 1'000'000;

/// Takes any bytes. `oid` is that of a type of type_of_oid(), or of an array of one, which may have one dimension. An
/// array becomes what streams::Parameters describes. Errors: those of the type, and feature_not_supported.
SqlResult<Value> decode_parameter(uint32_t oid, bool is_binary, BytesView bytes);

}  // namespace asterism::streams::postgres
