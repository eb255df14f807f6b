// Proof of work: a block's id shows that its miner tried many.
#pragma once

#include <optional>

#include "services/ledgers/bitcoin/block.h"

namespace asterism::bitcoin {

using ledgers::uint256;

/// The number that a header's `bits` stand for. Nothing where it is negative, zero or too large.
std::optional<uint256> parse_target(uint32_t bits);
/// How many ids one has to try on average; zero where there is no target.
uint256 work(uint32_t bits);
/// Whether the header's id is at most its target.
bool has_work(const BlockHeader& header);

}  // namespace asterism::bitcoin
