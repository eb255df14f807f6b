// Blocks, transactions, receipts, logs and fees.
#include <algorithm>

#include "base/utf8.h"
#include "ledger/ethereum/block_builder.h"
#include "ledger/ethereum/chain_json.h"
#include "ledger/ethereum/fill.h"
#include "ledger/ethereum/local_methods.h"
#include "ledger/ethereum/query.h"

namespace asterism::ledger {
namespace {

constexpr size_t logs_max = 10'000;  // of one answer
constexpr uint64_t fee_blocks_max = 1024;
constexpr size_t percentiles_max = 100;  // of the gas of each of them

std::optional<MinedBlock> block_of_hash(Query& query, size_t parameter) {
  const auto number = query.chain.number_of(query.call.hash(query.call.at(parameter)));
  if (query.is_fork() && (!number || query.is_earlier(*number))) query.ask_earlier();
  return number ? query.chain.block(*number) : std::nullopt;
}
std::optional<MinedBlock> block_of_number(Query& query, size_t parameter) {
  const json::value& which = query.call.at(parameter);
  const auto number = query.find_block(which);
  if (number && query.is_earlier(*number)) {
    json::array parameters = query.call.parameters();
    if (parameters.empty()) parameters.emplace_back(nullptr);
    parameters[parameter] = quantity(*number);  // "latest" is another one there
    query.ask_earlier(query.call.method(), std::move(parameters));
  } else if (!number && query.is_fork() && Query::names_hash(which)) {
    query.ask_earlier();
  }
  return number ? query.chain.block(*number) : std::nullopt;
}
bool whole(Query& query) { return query.call.has(1) && query.call.yes_or_no(query.call.at(1)); }

json::value chain_id(Query& query) { return quantity(query.chain.settings().chain_id()); }
json::value network_id(Query& query) { return json::value(std::to_string(query.chain.settings().chain_id())); }
json::value block_number(Query& query) { return quantity(query.chain.head()); }

json::value pending_block(Query& query) {
  const BlockHeader header = next_header(query.chain, query.now_s);
  json::object out = to_json(MinedBlock{.block = {.header = header}}, true);
  json::array transactions;
  for (const auto& [place, waits] : query.chain.waiting())
    transactions.push_back(whole(query) ? json::value(waiting_to_json(waits))
                                        : hex(transaction_hash(waits.transaction)));
  out["transactions"] = std::move(transactions);
  for (const char* unknown : {"hash", "nonce", "logsBloom"}) out[unknown] = nullptr;
  return out;
}

json::value get_block_by_number(Query& query) {
  if (query.call.at(0) == "pending") return pending_block(query);
  const auto block = block_of_number(query, 0);
  return block ? json::value(to_json(*block, whole(query))) : json::value();
}

json::value get_block_by_hash(Query& query) {
  const auto block = block_of_hash(query, 0);
  return block ? json::value(to_json(*block, whole(query))) : json::value();
}

json::value count_of(const std::optional<MinedBlock>& block) {
  return block ? quantity(block->block.transactions.size()) : json::value();
}
json::value count_by_number(Query& query) { return count_of(block_of_number(query, 0)); }
json::value count_by_hash(Query& query) { return count_of(block_of_hash(query, 0)); }

json::value nth_of(Query& query, const std::optional<MinedBlock>& block) {
  const uint64_t index = query.call.small_number(query.call.at(1));
  if (!block || index >= block->outcomes.size()) return {};
  return transaction_to_json(*block, index);
}
json::value nth_by_number(Query& query) { return nth_of(query, block_of_number(query, 0)); }
json::value nth_by_hash(Query& query) { return nth_of(query, block_of_hash(query, 0)); }

json::value get_transaction(Query& query) {
  const Hash hash = query.call.hash(query.call.at(0));
  const auto place = query.chain.find_transaction(hash);
  if (const auto block = place ? query.chain.block(place->block) : std::nullopt)
    return transaction_to_json(*block, place->index);
  const auto waits = query.chain.find_waiting(hash);
  if (!waits && query.is_fork()) return query.ask_earlier();
  return waits ? json::value(waiting_to_json(*waits)) : json::value();
}

json::value get_receipt(Query& query) {
  const Hash hash = query.call.hash(query.call.at(0));
  const auto place = query.chain.find_transaction(hash);
  if (!place && query.is_fork() && !query.chain.find_waiting(hash)) return query.ask_earlier();
  const auto block = place ? query.chain.block(place->block) : std::nullopt;
  return block ? json::value(receipt_to_json(*block, place->index)) : json::value();
}

json::value get_block_receipts(Query& query) {
  const auto block = block_of_number(query, 0);
  return block ? json::value(receipts_to_json(*block)) : json::value();
}

json::object filter_of(const LogCriteria& criteria, uint64_t from, uint64_t to) {
  json::array addresses, topics;
  for (const Address& address : criteria.addresses) addresses.push_back(hex(address));
  for (const std::vector<Hash>& welcome : criteria.topics) {
    json::array place;
    for (const Hash& topic : welcome) place.push_back(hex(topic));
    topics.push_back(place.empty() ? json::value() : json::value(std::move(place)));
  }
  json::object filter{{"fromBlock", quantity(from)}, {"toBlock", quantity(to)}, {"topics", std::move(topics)}};
  if (!addresses.empty()) filter["address"] = std::move(addresses);
  return filter;
}

/// Logs of the blocks in [from, to).
json::array find_logs(Query& query, const LogCriteria& criteria, uint64_t from, uint64_t to) {
  json::array found;
  size_t bytes = 0;  // of their data
  to = std::min(to, query.chain.head() + 1);
  const uint64_t own = query.is_fork() ? std::max(from, query.chain.first() + 1) : from;
  query.chain.scan(key::bloom, own, std::max(own, to), [&](uint64_t number, BytesView bloom) {
    if (bloom.size() != sizeof(Bloom::bytes) || !criteria.may_match(from_bytes<Bloom>(bloom))) return true;
    const size_t before = found.size();
    if (const auto block = query.chain.block(number)) add_logs(*block, criteria, found);
    for (size_t i = before; i < found.size(); ++i) bytes += found[i].at("data").get_string().size();
    return found.size() <= logs_max && bytes <= answer_bytes_max;
  });
  if (bytes > answer_bytes_max)
    query.call.fail({.code = RpcError::refused, .message = "the logs are too large: ask for fewer blocks at a time"});
  if (found.size() > logs_max) {
    query.call.fail({.code = RpcError::refused,
                     .message = fmt::format("more than {} logs: ask for fewer blocks at a time", logs_max)});
  }
  if (from >= own || from >= to || query.failed()) return found;
  query.ask_earlier("eth_getLogs", {filter_of(criteria, from, std::min(to, own) - 1)}, std::move(found));
  return {};
}

json::value get_logs(Query& query) {
  const json::object* filter = query.call.at(0).if_object();
  if (filter == nullptr) {
    query.call.fail({.code = RpcError::invalid_parameters, .message = "eth_getLogs needs a filter"});
    return {};
  }
  const LogCriteria criteria = query.call.criteria(*filter);
  const auto bound = [&](const char* name) {
    const json::value* value = filter->if_contains(name);
    return value != nullptr ? *value : json::value();
  };
  if (const json::value hash = bound("blockHash"); !hash.is_null()) {
    const uint64_t number = query.block_number(json::object{{"blockHash", hash}});
    return query.failed() ? json::array{} : find_logs(query, criteria, number, number + 1);
  }
  // A range may end beyond the head.
  const uint64_t from = bound("fromBlock").is_null()
                            ? query.chain.head()
                            : query.find_block(bound("fromBlock")).value_or(query.chain.head() + 1);
  const uint64_t to = query.find_block(bound("toBlock")).value_or(query.chain.head());
  return find_logs(query, criteria, from, to + 1);
}

/// What a filter's owner has not heard yet. The node tells the chain how far that goes, and its client the rest.
json::value filter_changes(Query& query) {
  const auto filter = query.chain.read<Filter>(key::of(key::filter, query.call.small_number(query.call.at(0))));
  if (!filter) {
    query.call.fail({.code = RpcError::refused, .message = "filter not found"});
    return {};
  }
  const bool transactions = filter->kind == FilterKind::transactions;
  const uint64_t end = transactions ? query.chain.settings().transactions_taken : query.chain.head() + 1;
  json::array changes;
  if (filter->kind == FilterKind::logs) {
    // The chain may have begun anew since, from another one.
    const uint64_t first = query.is_fork() ? query.chain.first() + 1 : 0;
    changes = find_logs(query, filter->criteria, std::max(filter->next, first), end);
  } else if (transactions) {
    query.chain.scan(key::taken, filter->next, end, [&](uint64_t, BytesView hash) {
      changes.push_back(hex(hash));
      return true;
    });
  } else {
    const uint64_t first = std::max(filter->next, end - std::min(end, uint64_t{logs_max}));
    for (uint64_t number = first; number < end; ++number)
      changes.push_back(hex(query.chain.block(number).value_or(MinedBlock{}).hash));
  }
  return {{"changes", std::move(changes)}, {"from", filter->next}, {"to", end}};
}

/// The transactions with these numbers in the order in which they came.
json::value taken_transactions(Query& query) {
  json::array hashes;
  const uint64_t from = query.call.small_number(query.call.at(0)), to = query.call.small_number(query.call.at(1));
  query.chain.scan(key::taken, from, std::min(to, from + logs_max), [&](uint64_t, BytesView hash) {
    hashes.push_back(hex(hash));
    return true;
  });
  return hashes;
}

json::value get_filter_logs(Query& query) {
  const auto filter = query.chain.read<Filter>(key::of(key::filter, query.call.small_number(query.call.at(0))));
  if (filter && filter->kind == FilterKind::logs)
    return find_logs(query, filter->criteria, filter->first, query.chain.head() + 1);
  query.call.fail({.code = RpcError::refused, .message = "filter not found"});
  return {};
}

// Fees.

uint256 next_fee(Query& query) { return next_header(query.chain, query.now_s).base_fee.value_or(0); }
json::value gas_price(Query& query) { return quantity(next_fee(query) + usual_tip); }
json::value priority_fee(Query&) { return quantity(usual_tip); }
json::value blob_fee(Query&) { return quantity(1); }

/// Tips at these percentiles of the block's gas.
json::array rewards(const MinedBlock& mined, const std::vector<double>& percentiles) {
  std::vector<std::pair<uint256, uint64_t>> tips;
  const uint256 base_fee = mined.block.header.base_fee.value_or(0);
  for (const TransactionOutcome& outcome : mined.outcomes)
    tips.emplace_back(outcome.gas_price > base_fee ? outcome.gas_price - base_fee : 0, outcome.gas_used);
  std::ranges::sort(tips);
  json::array found;
  for (const double percentile : percentiles) {
    const double wanted = percentile / 100 * static_cast<double>(mined.block.header.gas_used);
    double gas = 0;
    uint256 tip;
    for (const auto& [each, used] : tips) {
      tip = each;
      gas += static_cast<double>(used);
      if (gas >= wanted) break;
    }
    found.push_back(quantity(tip));
  }
  return found;
}

json::value fee_history(Query& query) {
  const uint64_t newest = query.block_number(query.call.at(1));
  const uint64_t count =
      std::min({query.call.small_number(query.call.at(0)), newest + 1 - query.chain.first(), fee_blocks_max});
  std::vector<double> percentiles;
  if (const json::array* wanted = query.call.at(2).if_array()) {
    if (wanted->size() > percentiles_max) {
      query.call.fail(
          {.code = RpcError::invalid_parameters, .message = fmt::format("at most {} percentiles", percentiles_max)});
      return {};
    }
    for (const json::value& each : *wanted) percentiles.push_back(each.is_number() ? each.to_number<double>() : 0);
  }
  json::array fees, ratios, tips;
  const json::array blob_fees(count + 1, quantity(1)), blob_ratios(count, 0);
  for (uint64_t number = newest + 1 - count; number <= newest && count > 0; ++number) {
    const MinedBlock mined = query.chain.block(number).value_or(MinedBlock{});
    const BlockHeader& header = mined.block.header;
    fees.push_back(quantity(header.base_fee.value_or(0)));
    ratios.push_back(static_cast<double>(header.gas_used) /
                     static_cast<double>(std::max<uint64_t>(header.gas_limit, 1)));
    tips.push_back(rewards(mined, percentiles));
  }
  const auto after = newest < query.chain.head() ? query.chain.block(newest + 1) : std::nullopt;
  fees.push_back(quantity(after ? after->block.header.base_fee.value_or(0) : next_fee(query)));
  json::object out{{"oldestBlock", quantity(newest + 1 - count)},
                   {"baseFeePerGas", std::move(fees)},
                   {"gasUsedRatio", std::move(ratios)},
                   {"baseFeePerBlobGas", blob_fees},
                   {"blobGasUsedRatio", blob_ratios}};
  if (!percentiles.empty()) out["reward"] = std::move(tips);
  return out;
}

// What is the chain's own.

json::value pool_status(Query& query) {
  uint64_t next = 0;
  const auto waiting = query.chain.waiting();
  const TrieState state = query.chain.state(query.chain.head());
  for (const auto& [place, waits] : waiting)
    next += waits.transaction.nonce == state.account(waits.sender).value_or(Account{}).nonce ? 1 : 0;
  return {{"pending", quantity(next)}, {"queued", quantity(waiting.size() - next)}};
}

json::value get_automine(Query& query) { return query.chain.settings().mines_at_once; }

/// What Hardhat says of a chain. Its numbers are JSON's own.
json::value metadata(Query& query) {
  const ChainReader& chain = query.chain;
  json::object out{{"clientVersion", client_version},
                   {"chainId", chain.settings().chain_id()},
                   {"instanceId", hex(chain.instance())},
                   {"latestBlockNumber", chain.head()},
                   {"latestBlockHash", hex(chain.block_hash(chain.head()))}};
  if (const auto& fork = chain.settings().fork)
    out["forkedNetwork"] = {
        {"chainId", fork->chain_id}, {"forkBlockNumber", fork->block}, {"forkBlockHash", hex(fork->hash)}};
  return out;
}

json::value printed_lines(Query& query) {
  json::array blocks;
  const uint64_t from = std::max(query.find_block(query.call.at(0)).value_or(query.chain.head()), query.chain.first());
  query.chain.scan(key::printed, from, query.chain.head() + 1, [&](uint64_t number, BytesView bytes) {
    const auto printed = decode_record<PrintedLines>(bytes);
    json::array lines;
    for (const Bytes& line : printed ? printed->lines : std::vector<Bytes>{}) lines.emplace_back(to_utf8(line));
    blocks.push_back({{"blockNumber", quantity(number)}, {"lines", std::move(lines)}});
    return blocks.size() < logs_max;
  });
  return blocks;
}

constexpr QueryMethod block_method_table[] = {
    {"eth_chainId", chain_id, true},
    {"net_version", network_id, true},
    {"eth_blockNumber", block_number, true},
    {"eth_getBlockByNumber", get_block_by_number, true},
    {"eth_getBlockByHash", get_block_by_hash, true},
    {"eth_getBlockTransactionCountByNumber", count_by_number, true},
    {"eth_getBlockTransactionCountByHash", count_by_hash, true},
    {"eth_getTransactionByHash", get_transaction, true},
    {"eth_getTransactionByBlockNumberAndIndex", nth_by_number, true},
    {"eth_getTransactionByBlockHashAndIndex", nth_by_hash, true},
    {"eth_getTransactionReceipt", get_receipt, true},
    {"eth_getBlockReceipts", get_block_receipts},
    {"eth_getLogs", get_logs},
    {"eth_getFilterLogs", get_filter_logs},
    {"asterism_filterChanges", filter_changes},
    {"asterism_takenTransactions", taken_transactions, true},
    {"eth_gasPrice", gas_price, true},
    {"eth_maxPriorityFeePerGas", priority_fee, true},
    {"eth_blobBaseFee", blob_fee, true},
    {"eth_feeHistory", fee_history},
    {"txpool_status", pool_status, true},
    {"hardhat_getAutomine", get_automine, true},
    {"anvil_getAutomine", get_automine, true},
    {"hardhat_metadata", metadata, true},
    {"anvil_metadata", metadata, true},
    {"asterism_printedLines", printed_lines},
};

}  // namespace

std::span<const QueryMethod> block_methods() { return block_method_table; }

}  // namespace asterism::ledger
