// What the methods about descriptors and addresses share.
#pragma once

#include "services/ledgers/bitcoin/rpc/call.h"

namespace asterism::bitcoin::rpc {

/// Keys that one descriptor may have at all indexes of its range: they are derived on the core.
inline constexpr size_t range_keys_max = 5'000;

struct Range {
  uint32_t first = 0, last = 0;
};
/// From an end or [begin, end]. Null: 1,000 indexes, as far as range_keys_max allows; one without a range in the
/// descriptor.
Outcome<Range> parse_range(const Json* json, const Descriptor& descriptor);
/// By the scripts of outputs. Each entry is a descriptor, or an object with `desc` and `range`. Others have their turn
/// between two of them.
Task<Outcome<std::map<Bytes, Expansion>>> expand_all(const boost::json::array& entries);
/// What validateaddress says.
boost::json::object address_json(BytesView script);

}  // namespace asterism::bitcoin::rpc
