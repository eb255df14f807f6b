#include "services/ledgers/evm/block.h"

#include "services/ledgers/evm/rlp.h"
#include "services/ledgers/evm/trie.h"

namespace asterism::ledgers {
namespace {

Bytes as_list(BytesView items) {
  Bytes list;
  rlp::write_list(list, items);
  return list;
}

template <size_t size>
void write(Bytes& out, const FixedBytes<size>& value) {
  rlp::write_bytes(out, value.view());
}
void write(Bytes& out, const uint256& value) { rlp::write_number(out, value); }
void write(Bytes& out, BytesView value) { rlp::write_bytes(out, value); }

template <size_t size>
void read(rlp::Reader& reader, FixedBytes<size>& value) {
  value = reader.fixed<FixedBytes<size>>();
}
void read(rlp::Reader& reader, uint256& value) { value = reader.number(); }
void read(rlp::Reader& reader, uint64_t& value) { value = reader.small_number(); }
void read(rlp::Reader& reader, Bytes& value) { value = reader.bytes(); }

/// Calls visit with each field that every header has, then visit_optional with each that came later.
template <class Header, class Visit, class VisitOptional>
void for_each_field(Header& header, Visit visit, VisitOptional visit_optional) {
  visit(header.parent_hash);
  visit(header.ommers_hash);
  visit(header.coinbase);
  visit(header.state_root);
  visit(header.transactions_root);
  visit(header.receipts_root);
  visit(header.logs_bloom);
  visit(header.difficulty);
  visit(header.number);
  visit(header.gas_limit);
  visit(header.gas_used);
  visit(header.timestamp);
  visit(header.extra_data);
  visit(header.mix_hash);
  visit(header.nonce);
  visit_optional(header.base_fee);
  visit_optional(header.withdrawals_root);
  visit_optional(header.blob_gas_used);
  visit_optional(header.excess_blob_gas);
  visit_optional(header.parent_beacon_block_root);
  visit_optional(header.requests_hash);
}

BlockHeader read_header(rlp::Reader& reader) {
  BlockHeader header;
  rlp::Reader items = reader.list();
  for_each_field(
      header, [&](auto& field) { read(items, field); },
      [&](auto& field) {
        if (!items.at_end()) read(items, field.emplace());
      });
  if (items.failed() || !items.at_end()) reader.fail();
  return header;
}

Bytes encode_withdrawal(const Withdrawal& withdrawal) {
  Bytes items;
  write(items, withdrawal.index);
  write(items, withdrawal.validator);
  write(items, withdrawal.address);
  write(items, withdrawal.amount_gwei);
  return as_list(items);
}

std::vector<Withdrawal> read_withdrawals(rlp::Reader& reader) {
  std::vector<Withdrawal> withdrawals;
  rlp::Reader list = reader.list();
  while (!list.at_end()) {
    rlp::Reader items = list.list();
    Withdrawal& withdrawal = withdrawals.emplace_back();
    read(items, withdrawal.index);
    read(items, withdrawal.validator);
    read(items, withdrawal.address);
    read(items, withdrawal.amount_gwei);
    if (items.failed() || !items.at_end()) list.fail();
  }
  if (list.failed()) reader.fail();
  return withdrawals;
}

/// The root of the trie that has each item under its encoded place.
template <class Item, class Encode>
Hash root_by_place(const std::vector<Item>& items, Encode encode) {
  struct Value {
    Bytes bytes;
    Bytes encode() const { return bytes; }
    static Value decode(BytesView bytes, const HashStore*) { return {Bytes(bytes)}; }
  };
  Trie<Value> trie;
  for (size_t i = 0; i < items.size(); ++i) {
    Bytes place;
    rlp::write_number(place, i);
    trie.set(place, {encode(items[i])});
  }
  return trie.root();
}

}  // namespace

Bytes encode_header(const BlockHeader& header) {
  Bytes items;
  for_each_field(
      header, [&](const auto& field) { write(items, field); },
      [&](const auto& field) {
        if (field) write(items, *field);
      });
  return as_list(items);
}

Bytes encode_block(const Block& block) {
  Bytes items = encode_header(block.header), transactions, ommers, withdrawals;
  for (const Transaction& transaction : block.transactions) {
    const Bytes encoded = encode_transaction(transaction);
    // Those with a type are bytes within the list, legacy ones are lists themselves.
    if (transaction.type == TransactionType::legacy) {
      transactions += encoded;
    } else {
      write(transactions, encoded);
    }
  }
  for (const BlockHeader& ommer : block.ommers) ommers += encode_header(ommer);
  rlp::write_list(items, transactions);
  rlp::write_list(items, ommers);
  if (block.withdrawals) {
    for (const Withdrawal& withdrawal : *block.withdrawals) withdrawals += encode_withdrawal(withdrawal);
    rlp::write_list(items, withdrawals);
  }
  return as_list(items);
}

Result<Block> decode_block(BytesView bytes) {
  Block block;
  rlp::Reader reader(bytes);
  rlp::Reader items = reader.list();
  block.header = read_header(items);
  rlp::Reader transactions = items.list();
  while (!transactions.at_end()) {
    BytesView encoded = transactions.rest();
    if (transactions.next_is_list()) {
      transactions.list();
      encoded = encoded.substr(0, encoded.size() - transactions.rest().size());
    } else {
      encoded = transactions.bytes();
    }
    TRY(Transaction transaction, decode_transaction(encoded));
    block.transactions.push_back(std::move(transaction));
  }
  rlp::Reader ommers = items.list();
  while (!ommers.at_end()) block.ommers.push_back(read_header(ommers));
  if (!items.at_end()) block.withdrawals = read_withdrawals(items);
  if (transactions.failed() || ommers.failed() || items.failed() || !items.at_end() || reader.failed() ||
      !reader.at_end()) {
    return fail(ErrorCode::invalid_argument, "malformed block");
  }
  return block;
}

Bytes encode_receipt(const Receipt& receipt) {
  Bytes items;
  if (receipt.state_root) {
    write(items, *receipt.state_root);
  } else {
    write(items, uint256{receipt.success});
  }
  write(items, receipt.cumulative_gas_used);
  write(items, bloom_of(receipt.logs));
  Bytes logs;
  for (const LogEntry& log : receipt.logs) {
    Bytes fields, topics;
    for (const Hash& topic : log.topics) write(topics, topic);
    write(fields, log.address);
    rlp::write_list(fields, topics);
    write(fields, log.data);
    rlp::write_list(logs, fields);
  }
  rlp::write_list(items, logs);
  const Bytes type(receipt.type == TransactionType::legacy ? 0 : 1, static_cast<char>(receipt.type));
  return type + as_list(items);
}

Hash root_of(const std::vector<Transaction>& transactions) { return root_by_place(transactions, encode_transaction); }
Hash root_of(const std::vector<Receipt>& receipts) { return root_by_place(receipts, encode_receipt); }
Hash root_of(const std::vector<Withdrawal>& withdrawals) { return root_by_place(withdrawals, encode_withdrawal); }

Hash hash_of(const std::vector<BlockHeader>& ommers) {
  Bytes headers;
  for (const BlockHeader& ommer : ommers) headers += encode_header(ommer);
  return keccak256(as_list(headers));
}

}  // namespace asterism::ledgers
