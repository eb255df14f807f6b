// Proofs that transactions are in a block: its header and a partial Merkle tree (BIP 37). Pure.
#pragma once

#include <set>

#include "services/ledgers/bitcoin/block.h"

namespace asterism::bitcoin {

/// `ids`: of all transactions of the block, in its order; there is at least one.
Bytes encode_merkle_proof(const BlockHeader& header, const std::vector<Hash>& ids, const std::set<Hash>& proved);

struct MerkleProof {
  BlockHeader header;
  uint32_t transactions = 0;  // of the block, as the proof claims
  std::vector<Hash> proved;   // empty if the tree is inconsistent or has another root than the header
};

/// Errors: invalid_argument for malformed bytes.
Result<MerkleProof> decode_merkle_proof(BytesView bytes);

}  // namespace asterism::bitcoin
