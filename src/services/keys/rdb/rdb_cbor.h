// A JSON document as Redis 8.8 stores it: CBOR (RFC 8949) with typed arrays (RFC 8746). Pure.
#pragma once

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::rdb {

/// Does not check the strings for UTF-8. Errors: corrupt; too_large, for a text of more than `bytes_max`.
Result<Bytes> json_of_cbor(BytesView cbor, uint64_t bytes_max);

}  // namespace asterism::rdb
