// The proof of work of mined chains: a header's hash is low enough for the difficulty that the header names.
#pragma once

#include "services/ledgers/evm/block.h"

namespace asterism::ledgers::mining {

/// How many hashes a block takes on average.
inline constexpr uint64_t first_difficulty = 8'192, least_difficulty = 1'024;
/// Between blocks, once the difficulty has followed the miners.
inline constexpr uint64_t block_interval_s = 4;

/// The difficulty of the block after one with these values: it rises where that is found sooner than in three seconds.
uint256 next_difficulty(const uint256& difficulty, uint64_t parent_time_s, uint64_t time_s);

bool has_work(const Hash& block, const uint256& difficulty);
/// Tries as many nonces, from the header's on. True: the header has one that does; else the next to try.
bool search(BlockHeader& header, size_t attempts);

}  // namespace asterism::ledgers::mining
