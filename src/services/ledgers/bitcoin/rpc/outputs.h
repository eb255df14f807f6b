// What people write where a transaction's outputs are wanted: {"address": amount, "data": "hex"}.
#pragma once

#include "services/ledgers/bitcoin/rpc/call.h"

namespace asterism::bitcoin::rpc {

/// From an object, or an array of objects with one member each.
Outcome<std::vector<Output>> parse_outputs(const Json& json);
/// From the first three parameters: inputs, outputs and a lock time.
Outcome<Transaction> parse_unsigned(const Params& params, bool is_replaceable);
/// From an object with txid and vout.
Outcome<OutPoint> parse_out_point(const Options& members);

}  // namespace asterism::bitcoin::rpc
