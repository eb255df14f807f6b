// What nodes ask of transactions that they pass on, beside what makes a block invalid.
#pragma once

#include "services/ledgers/bitcoin/transaction.h"

namespace asterism::bitcoin {

inline constexpr size_t standard_weight_max = 400'000;
inline constexpr size_t standard_size_min = 65;  // without witnesses
inline constexpr size_t input_script_bytes_max = 1'650;
inline constexpr size_t data_script_bytes_max = 83;  // of an output that only says something
inline constexpr int64_t dust_fee_rate = 3'000;      // an output worth less than its spending at this rate is dust

/// The least that an output with this script may be worth; 0 for unspendable ones.
int64_t dust_limit(const Output& output);

/// The message of an error is the reason's name among Bitcoin's nodes, such as dust.
Status check_standard(const Transaction& transaction);

}  // namespace asterism::bitcoin
