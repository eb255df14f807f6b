// Blocks, their headers and receipts: encodings and hashes.
#pragma once

#include "services/ledgers/evm/execute.h"

namespace asterism::ledgers {

/// The fields from base_fee on are there since the revisions that brought them, and in this order.
struct BlockHeader {
  Hash parent_hash{};
  Hash ommers_hash{};
  Address coinbase{};
  Hash state_root{};
  Hash transactions_root{};
  Hash receipts_root{};
  Bloom logs_bloom{};
  uint256 difficulty{};
  uint64_t number = 0;
  uint64_t gas_limit = 0;
  uint64_t gas_used = 0;
  uint64_t timestamp = 0;
  Bytes extra_data{};
  Hash mix_hash{};  // prev_randao since Paris
  FixedBytes<8> nonce{};
  std::optional<uint256> base_fee{};
  std::optional<Hash> withdrawals_root{};
  std::optional<uint64_t> blob_gas_used{};
  std::optional<uint64_t> excess_blob_gas{};
  std::optional<Hash> parent_beacon_block_root{};
  std::optional<Hash> requests_hash{};

  bool operator==(const BlockHeader&) const = default;
};

/// From the consensus layer to an account (EIP-4895).
struct Withdrawal {
  uint64_t index = 0;
  uint64_t validator = 0;
  Address address{};
  uint64_t amount_gwei = 0;

  bool operator==(const Withdrawal&) const = default;
};

struct Block {
  BlockHeader header{};
  std::vector<Transaction> transactions{};
  std::vector<BlockHeader> ommers{};
  std::optional<std::vector<Withdrawal>> withdrawals{};  // since Shanghai

  bool operator==(const Block&) const = default;
};

struct Receipt {
  TransactionType type = TransactionType::legacy;
  bool success = false;
  std::optional<Hash> state_root{};  // in the place of success before Byzantium (EIP-658)
  uint64_t cumulative_gas_used = 0;
  std::vector<LogEntry> logs{};
};

Bytes encode_header(const BlockHeader& header);
inline Hash hash_of(const BlockHeader& header) { return keccak256(encode_header(header)); }
Bytes encode_block(const Block& block);
Bytes encode_receipt(const Receipt& receipt);
/// Errors: invalid_argument.
Result<Block> decode_block(BytesView bytes);

// What a header commits to. Transactions are encoded in it as they are sent.
Hash root_of(const std::vector<Transaction>& transactions);
Hash root_of(const std::vector<Receipt>& receipts);
Hash root_of(const std::vector<Withdrawal>& withdrawals);
Hash hash_of(const std::vector<BlockHeader>& ommers);

}  // namespace asterism::ledgers
