#include "services/ledgers/evm/transaction.h"

#include "services/ledgers/evm/keccak.h"
#include "services/ledgers/evm/rlp.h"

namespace asterism::ledgers {
namespace {

// The recovery value of a legacy signature: 27 or 28, or with a chain id 35 or 36 and twice the chain id (EIP-155).
constexpr uint64_t plain_v = 27, chain_v = 35;

void write_access_list(Bytes& out, const std::vector<AccessListEntry>& list) {
  Bytes entries;
  for (const AccessListEntry& entry : list) {
    Bytes keys, items;
    for (const uint256& key : entry.keys) rlp::write_bytes(keys, to_hash(key).view());
    rlp::write_bytes(items, entry.address.view());
    rlp::write_list(items, keys);
    rlp::write_list(entries, items);
  }
  rlp::write_list(out, entries);
}

std::vector<AccessListEntry> read_access_list(rlp::Reader& reader) {
  std::vector<AccessListEntry> list;
  rlp::Reader entries = reader.list();
  while (!entries.at_end()) {
    rlp::Reader items = entries.list();
    AccessListEntry& entry = list.emplace_back();
    entry.address = items.fixed<Address>();
    rlp::Reader keys = items.list();
    while (!keys.at_end()) entry.keys.push_back(to_uint256(keys.fixed<Hash>()));
    if (items.failed() || keys.failed() || !items.at_end()) entries.fail();
  }
  if (entries.failed()) reader.fail();
  return list;
}

void write_authorizations(Bytes& out, const std::vector<Authorization>& authorizations) {
  Bytes entries;
  for (const Authorization& authorization : authorizations) {
    Bytes items;
    rlp::write_number(items, authorization.chain_id);
    rlp::write_bytes(items, authorization.address.view());
    rlp::write_number(items, authorization.nonce);
    rlp::write_number(items, authorization.y_parity);
    rlp::write_number(items, authorization.r);
    rlp::write_number(items, authorization.s);
    rlp::write_list(entries, items);
  }
  rlp::write_list(out, entries);
}

std::vector<Authorization> read_authorizations(rlp::Reader& reader) {
  std::vector<Authorization> authorizations;
  rlp::Reader entries = reader.list();
  while (!entries.at_end()) {
    rlp::Reader items = entries.list();
    Authorization& authorization = authorizations.emplace_back();
    authorization.chain_id = items.number();
    authorization.address = items.fixed<Address>();
    authorization.nonce = items.small_number();
    authorization.y_parity = items.number();
    authorization.r = items.number();
    authorization.s = items.number();
    if (items.failed() || !items.at_end() || authorization.y_parity > 0xff) entries.fail();
  }
  if (entries.failed()) reader.fail();
  return authorizations;
}

/// Everything but the signature.
Bytes encode_fields(const Transaction& transaction) {
  const TransactionType type = transaction.type;
  Bytes items;
  if (type != TransactionType::legacy) rlp::write_number(items, transaction.chain_id.value_or(0));
  rlp::write_number(items, transaction.nonce);
  if (type >= TransactionType::dynamic_fee) rlp::write_number(items, transaction.max_priority_fee_per_gas);
  rlp::write_number(items, transaction.max_fee_per_gas);
  rlp::write_number(items, transaction.gas_limit);
  rlp::write_bytes(items, transaction.to ? transaction.to->view() : BytesView{});
  rlp::write_number(items, transaction.value);
  rlp::write_bytes(items, transaction.data);
  if (type != TransactionType::legacy) write_access_list(items, transaction.access_list);
  if (type == TransactionType::blob) {
    rlp::write_number(items, transaction.max_fee_per_blob_gas);
    Bytes hashes;
    for (const Hash& hash : transaction.blob_hashes) rlp::write_bytes(hashes, hash.view());
    rlp::write_list(items, hashes);
  }
  if (type == TransactionType::set_code) write_authorizations(items, transaction.authorizations);
  return items;
}

Bytes with_type(TransactionType type, BytesView items) {
  Bytes bytes;
  if (type != TransactionType::legacy) bytes.push_back(static_cast<char>(type));
  rlp::write_list(bytes, items);
  return bytes;
}

void read_fields(rlp::Reader& items, Transaction& transaction) {
  const TransactionType type = transaction.type;
  if (type != TransactionType::legacy) transaction.chain_id = items.small_number();
  transaction.nonce = items.small_number();
  if (type >= TransactionType::dynamic_fee) transaction.max_priority_fee_per_gas = items.number();
  transaction.max_fee_per_gas = items.number();
  if (type < TransactionType::dynamic_fee) transaction.max_priority_fee_per_gas = transaction.max_fee_per_gas;
  transaction.gas_limit = items.small_number();
  const BytesView to = items.bytes();
  if (to.size() == Address{}.bytes.size()) {
    transaction.to = from_bytes<Address>(to);
  } else if (!to.empty()) {
    items.fail();
  }
  transaction.value = items.number();
  transaction.data = items.bytes();
  if (type != TransactionType::legacy) transaction.access_list = read_access_list(items);
  if (type == TransactionType::blob) {
    transaction.max_fee_per_blob_gas = items.number();
    rlp::Reader hashes = items.list();
    while (!hashes.at_end()) transaction.blob_hashes.push_back(hashes.fixed<Hash>());
    if (hashes.failed()) items.fail();
  }
  if (type == TransactionType::set_code) transaction.authorizations = read_authorizations(items);
}

void read_signature(rlp::Reader& items, Transaction& transaction) {
  const uint64_t v = items.small_number();
  if (transaction.type != TransactionType::legacy) {
    if (v > 1) items.fail();
    transaction.signature.odd_y = v == 1;
  } else if (v >= chain_v) {
    transaction.chain_id = (v - chain_v) / 2;
    transaction.signature.odd_y = (v - chain_v) % 2 != 0;
  } else {
    if (v != plain_v && v != plain_v + 1) items.fail();
    transaction.signature.odd_y = v != plain_v;
  }
  transaction.signature.r = items.number();
  transaction.signature.s = items.number();
}

}  // namespace

Result<Transaction> decode_transaction(BytesView bytes) {
  Transaction transaction;
  if (!bytes.empty() && static_cast<uint8_t>(bytes[0]) < 0xc0) {
    const auto type = static_cast<uint8_t>(bytes[0]);
    if (type == 0 || type > static_cast<uint8_t>(TransactionType::set_code)) {
      return fail(ErrorCode::invalid_argument, "transaction type not supported");
    }
    transaction.type = static_cast<TransactionType>(type);
    bytes.remove_prefix(1);
  }
  rlp::Reader reader(bytes);
  rlp::Reader items = reader.list();
  if (transaction.type == TransactionType::blob && items.next_is_list()) {
    return fail(ErrorCode::unsupported, "blob transactions with their blobs are not supported");
  }
  read_fields(items, transaction);
  read_signature(items, transaction);
  if (items.failed() || !items.at_end() || reader.failed() || !reader.at_end()) {
    return fail(ErrorCode::invalid_argument, "malformed transaction");
  }
  return transaction;
}

Bytes encode_transaction(const Transaction& transaction) {
  Bytes items = encode_fields(transaction);
  uint256 v = transaction.signature.odd_y ? 1 : 0;
  if (transaction.type == TransactionType::legacy) {
    v += transaction.chain_id ? uint256{*transaction.chain_id} * 2 + chain_v : plain_v;
  }
  rlp::write_number(items, v);
  rlp::write_number(items, transaction.signature.r);
  rlp::write_number(items, transaction.signature.s);
  return with_type(transaction.type, items);
}

Hash signing_hash(const Transaction& transaction) {
  Bytes items = encode_fields(transaction);
  if (transaction.type == TransactionType::legacy && transaction.chain_id) {
    rlp::write_number(items, *transaction.chain_id);
    rlp::write_number(items, 0);
    rlp::write_number(items, 0);
  }
  return keccak256(with_type(transaction.type, items));
}

Hash transaction_hash(const Transaction& transaction) { return keccak256(encode_transaction(transaction)); }

std::optional<Address> sender_of(const Transaction& transaction) {
  if (transaction.signature.s > secp256k1_order >> 1) return std::nullopt;
  return recover_signer(signing_hash(transaction), transaction.signature);
}

std::optional<Address> authority_of(const Authorization& authorization) {
  if (authorization.y_parity > 1 || authorization.s > secp256k1_order >> 1) return std::nullopt;
  Bytes items, message(1, '\x05');
  rlp::write_number(items, authorization.chain_id);
  rlp::write_bytes(items, authorization.address.view());
  rlp::write_number(items, authorization.nonce);
  rlp::write_list(message, items);
  return recover_signer(keccak256(message), {authorization.r, authorization.s, authorization.y_parity == 1});
}

}  // namespace asterism::ledgers
