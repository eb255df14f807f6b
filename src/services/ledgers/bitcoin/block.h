// Blocks of Bitcoin: their bytes, ids and Merkle roots.
#pragma once

#include <span>

#include "services/ledgers/bitcoin/transaction.h"

namespace asterism::bitcoin {

inline constexpr size_t header_bytes = 80;

struct BlockHeader {
  uint32_t version = 0;
  Hash previous;
  Hash merkle_root;
  uint32_t time_s = 0;  // since 1970
  uint32_t bits = 0;    // the target that the id must not exceed, as a short floating-point number
  uint32_t nonce = 0;

  bool operator==(const BlockHeader&) const = default;
};

struct Block {
  BlockHeader header;
  std::vector<Transaction> transactions;

  bool operator==(const Block&) const = default;
};

Bytes encode_header(const BlockHeader& header);
/// Of exactly these bytes.
Result<BlockHeader> decode_header(BytesView bytes);
Hash block_id(const BlockHeader& header);

Bytes encode_block(const Block& block, Witnesses witnesses = Witnesses::with);
/// Of exactly these bytes.
Result<Block> decode_block(BytesView bytes);
size_t weight(const Block& block);

struct MerkleRoot {
  Hash root;
  /// Two equal hashes met in the tree, so a list with repeated transactions has the same root (CVE-2012-2459). Such a
  /// block is refused without remembering its id as invalid: another with the same id may be valid.
  bool is_ambiguous = false;
};

MerkleRoot merkle_root(std::vector<Hash> leaves);
MerkleRoot transactions_root(const Block& block);
/// Of the wtxids, with zeros for the coinbase's (BIP 141).
Hash witness_root(const Block& block);

/// Whether the coinbase commits to the block's witnesses as BIP 141 asks; a block without witnesses need not.
bool has_valid_witness_commitment(const Block& block);

}  // namespace asterism::bitcoin
