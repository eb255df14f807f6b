// txpool_…: the transactions that wait for a block.
#include <map>

#include "services/ledgers/ethereum/chain_json.h"
#include "services/ledgers/ethereum/query.h"

namespace asterism::ledgers {
namespace {

/// Calls `visit(transaction, "pending" or "queued")`: queued ones wait for a missing nonce of their sender.
void each_waiting(Query& query, const std::function<void(const WaitingTransaction&, const char*)>& visit) {
  std::map<Address, std::map<uint64_t, WaitingTransaction>> senders;
  for (auto& [place, waits] : query.chain.waiting()) {
    WaitingTransaction& sorted = senders[waits.sender][waits.transaction.nonce];
    sorted = std::move(waits);
  }
  const TrieState state = query.chain.state(query.chain.head());
  for (const auto& [sender, own] : senders) {
    uint64_t next = state.account(sender).value_or(Account{}).nonce;
    for (const auto& [nonce, waits] : own) {
      visit(waits, nonce == next ? "pending" : "queued");
      if (nonce == next) ++next;
    }
  }
}

json::value pool_status(Query& query) {
  std::map<std::string_view, uint64_t> counts;
  each_waiting(query, [&](const WaitingTransaction&, const char* kind) { ++counts[kind]; });
  return {{"pending", quantity(counts["pending"])}, {"queued", quantity(counts["queued"])}};
}

/// By sender and nonce, or those of one sender by nonce.
json::value list_waiting(Query& query, json::value (*show)(const WaitingTransaction&),
                         std::optional<Address> only = {}) {
  json::object pool{{"pending", json::object{}}, {"queued", json::object{}}};
  size_t bytes = 0;
  each_waiting(query, [&](const WaitingTransaction& waits, const char* kind) {
    if ((only && waits.sender != *only) || bytes > answer_bytes_max) return;
    json::value& own = only ? pool[kind] : pool[kind].as_object()["0x" + to_hex(waits.sender.view())];
    if (own.is_null()) own.emplace_object();
    bytes += json::serialize(own.as_object()[std::to_string(waits.transaction.nonce)] = show(waits)).size();
  });
  return pool;  // beyond the limit it is incomplete, and refused as any answer of that size
}

json::value whole_transaction(const WaitingTransaction& waits) { return waiting_to_json(waits); }

json::value summary_of(const WaitingTransaction& waits) {
  const Transaction& shown = waits.transaction;
  return json::value(fmt::format("{}: {} wei + {} gas \u00d7 {} wei",
                                 shown.to ? "0x" + to_hex(shown.to->view()) : "contract creation",
                                 to_decimal(shown.value), shown.gas_limit, to_decimal(shown.max_fee_per_gas)));
}

json::value pool_content(Query& query) { return list_waiting(query, whole_transaction); }
json::value pool_content_from(Query& query) {
  return list_waiting(query, whole_transaction, query.call.address(query.call.at(0)));
}
json::value pool_summary(Query& query) { return list_waiting(query, summary_of); }

constexpr QueryMethod pool_method_table[] = {
    {"txpool_status", pool_status, 0, true},
    {"txpool_content", pool_content},
    {"txpool_contentFrom", pool_content_from, 1},
    {"txpool_inspect", pool_summary},
};

}  // namespace

std::span<const QueryMethod> pool_methods() { return pool_method_table; }

}  // namespace asterism::ledgers
