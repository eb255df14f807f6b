// How many signatures a block may ask nodes to check.
#pragma once

#include <span>

#include "services/ledgers/bitcoin/unspent_outputs.h"

namespace asterism::bitcoin {

inline constexpr size_t signature_operations_cost_max = 80'000;  // in a block

/// Counts the signatures that the script may check. Where `knows_keys`, a multisignature counts as many keys as the
/// number before it says, else as many as there can be.
size_t count_signature_operations(BytesView script, bool knows_keys);

/// Those outside witnesses cost four times as much (BIP 141). `spent` has an output for each input; none for a
/// coinbase.
size_t signature_operations_cost(const Transaction& transaction, std::span<const UnspentOutput> spent);

}  // namespace asterism::bitcoin
