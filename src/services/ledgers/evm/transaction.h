// Transactions: their encodings, hashes and signatures.
#pragma once

#include <vector>

#include "engine/base/result.h"
#include "services/ledgers/evm/signature.h"

namespace asterism::ledgers {

enum class TransactionType : uint8_t {
  legacy = 0,
  access_list = 1,  // EIP-2930
  dynamic_fee = 2,  // EIP-1559
  blob = 3,         // EIP-4844
  set_code = 4,     // EIP-7702
};

/// What a transaction names in advance that it will access.
struct AccessListEntry {
  Address address;
  std::vector<uint256> keys;

  bool operator==(const AccessListEntry&) const = default;
};

/// EIP-7702: the signer's account shall run the code of another address.
struct Authorization {
  uint256 chain_id;  // 0: any
  Address address;
  uint64_t nonce = 0;
  uint256 y_parity;  // anything but 0 and 1 makes it void
  uint256 r, s;

  bool operator==(const Authorization&) const = default;
};

struct Transaction {
  TransactionType type = TransactionType::legacy;
  std::optional<uint64_t> chain_id{};  // a legacy transaction may lack it (EIP-155)
  uint64_t nonce = 0;
  uint64_t gas_limit = 0;
  uint256 max_fee_per_gas{};           // the gas price before EIP-1559
  uint256 max_priority_fee_per_gas{};  // likewise
  std::optional<Address> to{};         // nothing: makes a contract
  uint256 value{};
  Bytes data{};
  std::vector<AccessListEntry> access_list{};
  uint256 max_fee_per_blob_gas{};
  std::vector<Hash> blob_hashes{};
  std::vector<Authorization> authorizations{};
  Signature signature{};

  bool operator==(const Transaction&) const = default;
};

/// Of the form that blocks hold. Errors: invalid_argument; unsupported (a blob transaction with its blobs, as nodes
/// send it to one another).
Result<Transaction> decode_transaction(BytesView bytes);
Bytes encode_transaction(const Transaction& transaction);

/// What the sender signs, and the transaction's name.
Hash signing_hash(const Transaction& transaction);
Hash transaction_hash(const Transaction& transaction);
/// Nothing where the signature is malformed, or high (EIP-2).
std::optional<Address> sender_of(const Transaction& transaction);
/// Nothing where the authorization is void whatever the state.
std::optional<Address> authority_of(const Authorization& authorization);

}  // namespace asterism::ledgers
