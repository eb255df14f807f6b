// gzip's format (RFC 1952).
#pragma once

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism {

/// `level`: 0 to 9, or -1 for zlib's default.
Bytes gzip(BytesView plain, int level = -1);
/// Errors: corrupt; too_large, where more than `bytes_max` come out.
Result<Bytes> gunzip(BytesView packed, size_t bytes_max);

}  // namespace asterism
