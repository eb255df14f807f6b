// Blocks, transactions, receipts, logs and fees.
#include <algorithm>

#include "engine/base/utf8.h"
#include "services/ledgers/ethereum/block_builder.h"
#include "services/ledgers/ethereum/chain_json.h"
#include "services/ledgers/ethereum/fill.h"
#include "services/ledgers/ethereum/filters.h"
#include "services/ledgers/ethereum/local_methods.h"
#include "services/ledgers/ethereum/query.h"

namespace asterism::ledgers {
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

bool has_long_receipt(const TransactionOutcome& outcome) {
  constexpr size_t log_json_bytes = 512, quick_json_bytes_max = 128 << 10;
  size_t bytes = 0;
  for (const LogEntry& log : outcome.logs) bytes += log_json_bytes + 2 * log.data.size();
  return bytes > quick_json_bytes_max;
}

json::value get_receipt(Query& query) {
  const Hash hash = query.call.hash(query.call.at(0));
  const auto place = query.chain.find_transaction(hash);
  if (!place && query.is_fork() && !query.chain.find_waiting(hash)) return query.ask_earlier();
  const auto block = place ? query.chain.block(place->block) : std::nullopt;
  if (!block) return {};
  query.has_given_up = query.must_be_quick && has_long_receipt(block->outcomes[place->index]);
  return query.has_given_up ? json::value() : json::value(receipt_to_json(*block, place->index));
}

json::value get_block_receipts(Query& query) {
  const auto block = block_of_number(query, 0);
  return block ? json::value(receipts_to_json(*block)) : json::value();
}

// The same as blocks hold it.

json::value raw_header(Query& query) {
  const auto block = block_of_number(query, 0);
  return block ? hex(encode_header(block->block.header)) : json::value();
}

json::value raw_block(Query& query) {
  const auto block = block_of_number(query, 0);
  return block ? hex(encode_block(block->block)) : json::value();
}

json::value raw_receipts(Query& query) {
  const auto block = block_of_number(query, 0);
  if (!block) return {};
  json::array receipts;
  uint64_t gas_used = 0;
  for (size_t i = 0; i < block->outcomes.size(); ++i) {
    const TransactionOutcome& outcome = block->outcomes[i];
    gas_used += outcome.gas_used;
    receipts.push_back(hex(encode_receipt({.type = block->block.transactions[i].type,
                                           .success = outcome.success,
                                           .state_root = block->state_root_after(i),
                                           .cumulative_gas_used = gas_used,
                                           .logs = outcome.logs})));
  }
  return receipts;
}

json::value raw_nth_of(const std::optional<MinedBlock>& block, uint64_t index) {
  return block && index < block->outcomes.size() ? hex(encode_transaction(block->block.transactions[index]))
                                                 : json::value();
}
json::value raw_nth_by_number(Query& query) {
  return raw_nth_of(block_of_number(query, 0), query.call.small_number(query.call.at(1)));
}
json::value raw_nth_by_hash(Query& query) {
  return raw_nth_of(block_of_hash(query, 0), query.call.small_number(query.call.at(1)));
}

json::value raw_transaction(Query& query) {
  const Hash hash = query.call.hash(query.call.at(0));
  if (const auto place = query.chain.find_transaction(hash))
    return raw_nth_of(query.chain.block(place->block), place->index);
  if (const auto waits = query.chain.find_waiting(hash)) return hex(encode_transaction(waits->transaction));
  return query.is_fork() ? query.ask_earlier() : json::value();
}

// Logs.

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

/// Appends the matching logs of a block. Returns the size of their data.
size_t add_logs_of(const ChainReader& chain, uint64_t number, BytesView bloom, const LogCriteria& criteria,
                   json::array& found) {
  if (bloom.size() != sizeof(Bloom::bytes) || !criteria.may_match(from_bytes<Bloom>(bloom))) return 0;
  const size_t before = found.size();
  if (const auto block = chain.block(number)) add_logs(*block, criteria, found);
  size_t bytes = 0;
  for (size_t i = before; i < found.size(); ++i) bytes += found[i].at("data").get_string().size();
  return bytes;
}

/// Logs of the blocks in [from, to).
json::array find_logs(Query& query, const LogCriteria& criteria, uint64_t from, uint64_t to) {
  json::array found;
  size_t bytes = 0;  // of their data
  to = std::min(to, query.chain.head() + 1);
  const uint64_t own = query.is_fork() ? std::max(from, query.chain.first() + 1) : from;
  query.chain.scan(key::bloom, own, std::max(own, to), [&](uint64_t number, BytesView bloom) {
    bytes += add_logs_of(query.chain, number, bloom, criteria, found);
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
  const json::value& filter = query.call.at(0);
  if (!filter.is_object()) query.call.invalid("eth_getLogs needs a filter");
  const LogCriteria criteria = query.call.criteria(filter);
  const json::value &first = member(filter, "fromBlock"), &last = member(filter, "toBlock");
  if (const json::value& hash = member(filter, "blockHash"); !hash.is_null()) {
    if (!first.is_null() || !last.is_null()) query.call.invalid("cannot specify both blockHash and fromBlock/toBlock");
    const uint64_t number = query.block_number(json::object{{"blockHash", hash}});
    return query.failed() ? json::array{} : find_logs(query, criteria, number, number + 1);
  }
  // A range may lie beyond the head.
  const auto bound = [&](const json::value& which) {
    const auto found = query.find_block(which);
    return found ? *found : query.call.small_number(which);
  };
  const uint64_t from = bound(first), to = bound(last);
  if (from > to) query.call.invalid("invalid block range params: fromBlock is after toBlock");
  return query.failed() ? json::array{} : find_logs(query, criteria, from, std::min(to, query.chain.head()) + 1);
}

/// The block after the last one that the filter covers now.
uint64_t end_of(const Filter& filter, const ChainReader& chain) {
  return std::min(filter.last.value_or(UINT64_MAX), chain.head()) + 1;
}

/// The logs of as many whole blocks from `from` on as fit into an answer, and of one at least. Lowers `to` to the first
/// block that is left out.
json::array first_logs(Query& query, const LogCriteria& criteria, uint64_t from, uint64_t& to) {
  json::array found;
  size_t bytes = 0;  // of their data
  query.chain.scan(key::bloom, from, std::max(from, to), [&](uint64_t number, BytesView bloom) {
    const size_t before = found.size();
    bytes += add_logs_of(query.chain, number, bloom, criteria, found);
    if (before == 0 || (found.size() <= logs_max && bytes <= answer_bytes_max / 2)) return true;
    found.resize(before);
    to = number;
    return false;
  });
  return found;
}

/// What a filter's owner has not heard yet. The node tells the chain how far that goes, and its client the rest.
json::value filter_changes(Query& query) {
  const auto filter = query.chain.read<Filter>(key::of(key::filter, query.call.small_number(query.call.at(0))));
  if (!filter) {
    query.call.fail({.code = RpcError::refused, .message = "filter not found"});
    return {};
  }
  const bool transactions = filter->kind == FilterKind::transactions;
  uint64_t end = transactions ? query.chain.settings().transactions_taken : query.chain.head() + 1;
  json::array changes;
  if (filter->kind == FilterKind::logs) {
    // The chain may have begun anew since, from another one.
    const uint64_t first = query.is_fork() ? query.chain.first() + 1 : 0;
    const uint64_t wanted = filter->first == UINT64_MAX ? 0 : filter->first;
    const uint64_t covered = end_of(*filter, query.chain);
    uint64_t reported = covered;
    changes = first_logs(query, filter->criteria, std::max({filter->next, first, wanted}), reported);
    if (reported < covered) end = reported;
  } else if (transactions) {
    if (end > filter->next + taken_kept) {
      // Clients create a filter again when they read the first words.
      query.call.fail({.code = RpcError::refused,
                       .message = fmt::format("filter not found: it is more than {} transactions behind", taken_kept)});
      return {};
    }
    query.chain.scan(key::taken, filter->next, end, [&](uint64_t, BytesView hash) {
      changes.push_back(hex(hash));
      return true;
    });
  } else {
    const uint64_t first = std::max(filter->next, query.chain.first());
    end = std::min(end, first + logs_max);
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
    return find_logs(query, filter->criteria, filter->first == UINT64_MAX ? query.chain.head() : filter->first,
                     end_of(*filter, query.chain));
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
  const json::array& wanted = query.call.list(query.call.at(2), "percentiles");
  if (wanted.size() > percentiles_max) query.call.invalid(fmt::format("at most {} percentiles", percentiles_max));
  for (const json::value& each : wanted) {
    const double percentile = each.is_number() ? each.to_number<double>() : -1;
    if (percentile < (percentiles.empty() ? 0 : percentiles.back()) || percentile > 100)
      query.call.invalid("percentiles are ascending numbers from 0 to 100");
    percentiles.push_back(percentile);
  }
  if (query.failed()) return {};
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

json::value get_coinbase(Query& query) { return hex(query.chain.settings().position.coinbase); }

/// What anvil says of a chain. The URL of a fork is left out, since it often has a key.
json::value node_info(Query& query) {
  const MinedBlock latest = query.chain.block(query.chain.head()).value_or(MinedBlock{});
  const ChainSettings& settings = query.chain.settings();
  return {{"currentBlockNumber", quantity(query.chain.head())},
          {"currentBlockTimestamp", latest.block.header.timestamp},
          {"currentBlockHash", hex(latest.hash)},
          {"hardFork", "Osaka"},
          {"transactionOrder", "fees"},
          {"environment", json::object{{"baseFee", quantity(next_fee(query))},
                                       {"chainId", settings.chain_id()},
                                       {"gasLimit", quantity(settings.position.gas_limit)},
                                       {"gasPrice", gas_price(query)}}},
          {"forkConfig",
           json::object{{"forkUrl", nullptr},
                        {"forkBlockNumber", settings.fork ? json::value(settings.fork->block) : json::value()},
                        {"forkRetryBackoff", nullptr}}}};
}

json::value get_automine(Query& query) { return query.chain.settings().mines_at_once; }

json::value impersonated_accounts(Query& query) {
  json::array addresses;
  for (const Address& account : query.chain.settings().impersonated) addresses.push_back(hex(account));
  return addresses;
}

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
    {"eth_chainId", chain_id, 0, true},
    {"net_version", network_id, 0, true},
    {"eth_blockNumber", block_number, 0, true},
    {"eth_getBlockByNumber", get_block_by_number, 2, true},
    {"eth_getBlockByHash", get_block_by_hash, 2, true},
    {"eth_getBlockTransactionCountByNumber", count_by_number, 1, true},
    {"eth_getBlockTransactionCountByHash", count_by_hash, 1, true},
    {"eth_getTransactionByHash", get_transaction, 1, true},
    {"eth_getTransactionByBlockNumberAndIndex", nth_by_number, 2, true},
    {"eth_getTransactionByBlockHashAndIndex", nth_by_hash, 2, true},
    {"eth_getTransactionReceipt", get_receipt, 1, true},
    {"eth_getBlockReceipts", get_block_receipts, 1},
    {"eth_getLogs", get_logs, 1},
    {"eth_getFilterLogs", get_filter_logs, 1},
    {"asterism_filterChanges", filter_changes, 1},
    {"asterism_takenTransactions", taken_transactions, 2, true},
    {"eth_gasPrice", gas_price, 0, true},
    {"eth_maxPriorityFeePerGas", priority_fee, 0, true},
    {"eth_blobBaseFee", blob_fee, 0, true},
    {"eth_feeHistory", fee_history, 3},
    {"debug_getRawHeader", raw_header, 1, true},
    {"debug_getRawBlock", raw_block, 1, true},
    {"debug_getRawReceipts", raw_receipts, 1},
    {"debug_getRawTransaction", raw_transaction, 1, true},
    {"eth_getRawTransactionByHash", raw_transaction, 1, true},
    {"eth_getRawTransactionByBlockNumberAndIndex", raw_nth_by_number, 2, true},
    {"eth_getRawTransactionByBlockHashAndIndex", raw_nth_by_hash, 2, true},
    {"eth_coinbase", get_coinbase, 0, true},
    {"anvil_nodeInfo", node_info, 0, true},
    {"hardhat_getAutomine", get_automine, 0, true},
    {"anvil_getAutomine", get_automine, 0, true},
    {"hardhat_metadata", metadata, 0, true},
    {"anvil_metadata", metadata, 0, true},
    {"asterism_impersonatedAccounts", impersonated_accounts, 0, true},
    {"asterism_printedLines", printed_lines, 1},
};

}  // namespace

std::span<const QueryMethod> block_methods() { return block_method_table; }

}  // namespace asterism::ledgers
