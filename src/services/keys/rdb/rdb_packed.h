// The forms in which Redis packs a small collection into one string. Pure.
#pragma once

#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::rdb {

/// Integers are in decimal.
using Elements = std::vector<Bytes>;

/// Of one packed string. Redis's defaults give a few thousand at most.
inline constexpr size_t packed_elements_max = 4 << 20;

// Errors: corrupt; too_large.

Result<Elements> unpack_listpack(BytesView packed);
Result<Elements> unpack_ziplist(BytesView packed);
Result<Elements> unpack_intset(BytesView packed);
Result<Elements> unpack_zipmap(BytesView packed);

}  // namespace asterism::rdb
