// The state of a chain as anvil carries it from one to another: a hex string of gzipped JSON.
#pragma once

#include "services/ledgers/ethereum/query.h"

namespace asterism::ledgers {

/// Of the JSON, on both ways.
inline constexpr size_t dump_bytes_max = 16 << 20;

/// The latest state, and the block that it belongs to. The call fails where that is too large, or an account's address
/// is not known.
json::value dump_state(Query& query);
/// What brings the chain there, in parts that commands may carry. The call fails where its first parameter is no dump.
std::vector<command::Load> read_dump(RpcCall& call);

}  // namespace asterism::ledgers
