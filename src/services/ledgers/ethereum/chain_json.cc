#include "services/ledgers/ethereum/chain_json.h"

namespace asterism::ledgers {
namespace {

/// `hash`: of the transaction.
json::object log_to_json(const MinedBlock& mined, size_t transaction, const Hash& hash, uint64_t index,
                         const LogEntry& log) {
  json::array topics;
  for (const Hash& topic : log.topics) topics.push_back(hex(topic));
  return {{"address", hex(log.address)},  {"topics", std::move(topics)},
          {"data", hex(log.data)},        {"blockNumber", quantity(mined.block.header.number)},
          {"blockHash", hex(mined.hash)}, {"blockTimestamp", quantity(mined.block.header.timestamp)},
          {"transactionHash", hex(hash)}, {"transactionIndex", quantity(transaction)},
          {"logIndex", quantity(index)},  {"removed", false}};
}

uint64_t logs_before(const MinedBlock& mined, size_t transaction) {
  uint64_t count = 0;
  for (size_t i = 0; i < transaction; ++i) count += mined.outcomes[i].logs.size();
  return count;
}

json::array to_json(const std::vector<AccessListEntry>& list) {
  json::array entries;
  for (const AccessListEntry& entry : list) {
    json::array keys;
    for (const uint256& key : entry.keys) keys.push_back(hex(to_hash(key)));
    entries.push_back({{"address", hex(entry.address)}, {"storageKeys", std::move(keys)}});
  }
  return entries;
}

json::array to_json(const std::vector<Authorization>& list) {
  json::array entries;
  for (const Authorization& entry : list) {
    entries.push_back({{"chainId", quantity(entry.chain_id)},
                       {"address", hex(entry.address)},
                       {"nonce", quantity(entry.nonce)},
                       {"yParity", quantity(entry.y_parity)},
                       {"r", quantity(entry.r)},
                       {"s", quantity(entry.s)}});
  }
  return entries;
}

json::object to_json(const Transaction& transaction, const Address& sender) {
  const Signature& signature = transaction.signature;
  const uint64_t parity = signature.odd_y ? 1 : 0;
  const bool legacy = transaction.type == TransactionType::legacy;
  const uint64_t legacy_v = transaction.chain_id ? 35 + 2 * *transaction.chain_id + parity : 27 + parity;
  json::object out{{"hash", hex(transaction_hash(transaction))},
                   {"type", quantity(static_cast<uint64_t>(transaction.type))},
                   {"nonce", quantity(transaction.nonce)},
                   {"from", hex(sender)},
                   {"to", transaction.to ? hex(*transaction.to) : json::value()},
                   {"value", quantity(transaction.value)},
                   {"gas", quantity(transaction.gas_limit)},
                   {"gasPrice", quantity(transaction.max_fee_per_gas)},
                   {"input", hex(transaction.data)},
                   {"v", quantity(legacy ? legacy_v : parity)},
                   {"r", quantity(signature.r)},
                   {"s", quantity(signature.s)}};
  if (transaction.chain_id) out["chainId"] = quantity(*transaction.chain_id);
  if (!legacy) {
    out["yParity"] = quantity(parity);
    out["accessList"] = to_json(transaction.access_list);
  }
  if (transaction.type >= TransactionType::dynamic_fee) {
    out["maxFeePerGas"] = quantity(transaction.max_fee_per_gas);
    out["maxPriorityFeePerGas"] = quantity(transaction.max_priority_fee_per_gas);
  }
  if (transaction.type == TransactionType::blob) {
    json::array hashes;
    for (const Hash& hash : transaction.blob_hashes) hashes.push_back(hex(hash));
    out["blobVersionedHashes"] = std::move(hashes);
    out["maxFeePerBlobGas"] = quantity(transaction.max_fee_per_blob_gas);
  }
  if (transaction.type == TransactionType::set_code) out["authorizationList"] = to_json(transaction.authorizations);
  return out;
}

}  // namespace

json::object header_to_json(const BlockHeader& header, const Hash& hash) {
  json::object out{{"number", quantity(header.number)},
                   {"hash", hex(hash)},
                   {"parentHash", hex(header.parent_hash)},
                   {"nonce", hex(header.nonce)},
                   {"sha3Uncles", hex(header.ommers_hash)},
                   {"logsBloom", hex(header.logs_bloom)},
                   {"transactionsRoot", hex(header.transactions_root)},
                   {"stateRoot", hex(header.state_root)},
                   {"receiptsRoot", hex(header.receipts_root)},
                   {"miner", hex(header.coinbase)},
                   {"difficulty", quantity(header.difficulty)},
                   {"extraData", hex(header.extra_data)},
                   {"gasLimit", quantity(header.gas_limit)},
                   {"gasUsed", quantity(header.gas_used)},
                   {"timestamp", quantity(header.timestamp)},
                   {"mixHash", hex(header.mix_hash)}};
  // Imported blocks may be older than these fields.
  if (header.base_fee) out["baseFeePerGas"] = quantity(*header.base_fee);
  if (header.withdrawals_root) out["withdrawalsRoot"] = hex(*header.withdrawals_root);
  if (header.blob_gas_used) out["blobGasUsed"] = quantity(*header.blob_gas_used);
  if (header.excess_blob_gas) out["excessBlobGas"] = quantity(*header.excess_blob_gas);
  if (header.parent_beacon_block_root) out["parentBeaconBlockRoot"] = hex(*header.parent_beacon_block_root);
  if (header.requests_hash) out["requestsHash"] = hex(*header.requests_hash);
  return out;
}

json::object to_json(const MinedBlock& mined, bool whole) {
  json::object out = header_to_json(mined.block.header, mined.hash);
  json::array transactions;
  for (size_t i = 0; i < mined.block.transactions.size(); ++i) {
    transactions.push_back(whole ? json::value(transaction_to_json(mined, i))
                                 : hex(transaction_hash(mined.block.transactions[i])));
  }
  out["totalDifficulty"] = "0x0";
  out["size"] = quantity(encode_block(mined.block).size());
  json::array uncles, withdrawals;
  for (const BlockHeader& ommer : mined.block.ommers) uncles.push_back(hex(hash_of(ommer)));
  for (const Withdrawal& each : mined.block.withdrawals.value_or(std::vector<Withdrawal>{}))
    withdrawals.push_back({{"index", quantity(each.index)},
                           {"validatorIndex", quantity(each.validator)},
                           {"address", hex(each.address)},
                           {"amount", quantity(each.amount_gwei)}});
  out["uncles"] = std::move(uncles);
  if (mined.block.header.withdrawals_root) out["withdrawals"] = std::move(withdrawals);
  out["transactions"] = std::move(transactions);
  return out;
}

json::object transaction_to_json(const MinedBlock& mined, size_t index) {
  json::object out = to_json(mined.block.transactions[index], mined.outcomes[index].sender);
  out["gasPrice"] = quantity(mined.outcomes[index].gas_price);
  out["blockHash"] = hex(mined.hash);
  out["blockNumber"] = quantity(mined.block.header.number);
  out["blockTimestamp"] = quantity(mined.block.header.timestamp);
  out["transactionIndex"] = quantity(index);
  return out;
}

json::object waiting_to_json(const WaitingTransaction& waits) {
  json::object out = to_json(waits.transaction, waits.sender);
  for (const char* unknown : {"blockHash", "blockNumber", "blockTimestamp", "transactionIndex"}) out[unknown] = nullptr;
  return out;
}

json::object receipt_to_json(const MinedBlock& mined, size_t index) {
  const Transaction& transaction = mined.block.transactions[index];
  const TransactionOutcome& outcome = mined.outcomes[index];
  uint64_t gas_used = 0;
  for (size_t i = 0; i <= index; ++i) gas_used += mined.outcomes[i].gas_used;
  const Hash hash = transaction_hash(transaction);
  json::array logs;
  uint64_t log_index = logs_before(mined, index);
  for (const LogEntry& log : outcome.logs) logs.push_back(log_to_json(mined, index, hash, log_index++, log));
  json::object out{{"transactionHash", hex(hash)},
                   {"transactionIndex", quantity(index)},
                   {"blockHash", hex(mined.hash)},
                   {"blockNumber", quantity(mined.block.header.number)},
                   {"from", hex(outcome.sender)},
                   {"to", transaction.to ? hex(*transaction.to) : json::value()},
                   {"cumulativeGasUsed", quantity(gas_used)},
                   {"gasUsed", quantity(outcome.gas_used)},
                   {"effectiveGasPrice", quantity(outcome.gas_price)},
                   {"contractAddress", outcome.created ? hex(*outcome.created) : json::value()},
                   {"logs", std::move(logs)},
                   {"logsBloom", hex(bloom_of(outcome.logs))},
                   {"type", quantity(static_cast<uint64_t>(transaction.type))},
                   {"status", outcome.success ? "0x1" : "0x0"}};
  if (const auto root = mined.state_root_after(index)) {
    out.erase("status");
    out["root"] = hex(*root);
  }
  if (transaction.type == TransactionType::blob && mined.imported) {
    const uint64_t excess = mined.block.header.excess_blob_gas.value_or(0);
    out["blobGasUsed"] = quantity(transaction.blob_hashes.size() * gas_per_blob);
    out["blobGasPrice"] = quantity(blob_base_fee(excess, mined.imported->rules.blobs.update_fraction));
  }
  return out;
}

json::array receipts_to_json(const MinedBlock& mined) {
  json::array receipts;
  for (size_t i = 0; i < mined.outcomes.size(); ++i) receipts.push_back(receipt_to_json(mined, i));
  return receipts;
}

void add_logs(const MinedBlock& mined, const LogCriteria& criteria, json::array& found) {
  uint64_t index = 0;
  for (size_t i = 0; i < mined.outcomes.size(); ++i) {
    std::optional<Hash> hash;
    for (const LogEntry& log : mined.outcomes[i].logs) {
      if (criteria.match(log)) {
        if (!hash) hash = transaction_hash(mined.block.transactions[i]);
        found.push_back(log_to_json(mined, i, *hash, index, log));
      }
      ++index;
    }
  }
}

}  // namespace asterism::ledgers
