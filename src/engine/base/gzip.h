// gzip's format (RFC 1952).
#pragma once

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism {

Bytes gzip(BytesView plain);
/// Errors: corrupt; too_large, where more than `bytes_max` come out.
Result<Bytes> gunzip(BytesView packed, size_t bytes_max);

}  // namespace asterism
