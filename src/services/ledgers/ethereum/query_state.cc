// Accounts, their storage and proofs, and calls that change nothing.
#include <algorithm>

#include "services/ledgers/ethereum/access_tracer.h"
#include "services/ledgers/ethereum/block_builder.h"
#include "services/ledgers/ethereum/chain_dump.h"
#include "services/ledgers/ethereum/fill.h"
#include "services/ledgers/ethereum/gas_limit_tracer.h"
#include "services/ledgers/ethereum/simulation.h"

namespace asterism::ledgers {
namespace {

constexpr uint64_t precompiles_end = 0x1ff;  // the protocol's contracts have lower addresses
constexpr size_t proved_slots_max = 1024;    // of one call

TrieState state_at(Query& query, size_t parameter) {
  if (query.call.at(parameter) == "pending") return Simulation::next(query).state();
  return query.chain.state(query.block_number(query.call.at(parameter)));
}
Account account_at(Query& query, const TrieState& state) {
  return state.account(query.call.address(query.call.at(0))).value_or(Account{});
}

json::value get_balance(Query& query) { return quantity(account_at(query, state_at(query, 1)).balance); }

json::value get_nonce(Query& query) {
  const uint64_t nonce = account_at(query, query.chain.state(query.block_number(query.call.at(1)))).nonce;
  if (query.call.at(1) != "pending") return quantity(nonce);
  return quantity(query.chain.next_nonce(query.call.address(query.call.at(0)), nonce));
}

json::value get_code(Query& query) {
  const TrieState state = state_at(query, 1);
  const Hash hash = account_at(query, state).code_hash;
  return hash == empty_keccak ? json::value("0x") : hex(state.code(hash)->bytes());
}

json::value get_storage(Query& query) {
  const uint256 slot = query.call.number(query.call.at(1));
  return hex(to_hash(state_at(query, 2).storage(query.call.address(query.call.at(0)), slot)));
}

/// Roots and proofs of a state that lies over another chain's would be those of the changes alone.
bool has_roots(Query& query) {
  if (query.is_fork())
    query.call.fail({.code = RpcError::refused,
                     .message = "a chain that began from another one has no roots and proofs of its state"});
  return !query.failed();
}

json::value get_account(Query& query) {
  const TrieState state = state_at(query, 1);
  if (!has_roots(query)) return {};
  const Account account = account_at(query, state);
  return {{"balance", quantity(account.balance)},
          {"nonce", quantity(account.nonce)},
          {"codeHash", hex(account.code_hash)},
          {"storageRoot", hex(state.storage_root(query.call.address(query.call.at(0))))}};
}

json::value get_account_info(Query& query) {
  const TrieState state = state_at(query, 1);
  const Account account = account_at(query, state);
  return {
      {"balance", quantity(account.balance)},
      {"nonce", quantity(account.nonce)},
      {"code", account.code_hash == empty_keccak ? json::value("0x") : hex(state.code(account.code_hash)->bytes())}};
}

json::value get_proof(Query& query) {
  const TrieState state = state_at(query, 2);
  if (!has_roots(query)) return {};
  const Address address = query.call.address(query.call.at(0));
  const Account account = account_at(query, state);
  const auto to_array = [](const std::vector<Bytes>& nodes) {
    json::array out;
    for (const Bytes& node : nodes) out.push_back(hex(node));
    return out;
  };
  const json::array& keys = query.call.list(query.call.at(1), "storage keys");
  if (keys.size() > proved_slots_max) {
    query.call.fail(
        {.code = RpcError::invalid_parameters, .message = fmt::format("at most {} keys of storage", proved_slots_max)});
    return {};
  }
  json::array slots;
  for (const json::value& wanted : keys) {
    const uint256 slot = query.call.number(wanted);
    slots.push_back({{"key", wanted},
                     {"value", quantity(state.storage(address, slot))},
                     {"proof", to_array(state.prove(address, slot))}});
  }
  return {{"address", hex(address)},
          {"balance", quantity(account.balance)},
          {"nonce", quantity(account.nonce)},
          {"codeHash", hex(account.code_hash)},
          {"storageHash", hex(state.storage_root(address))},
          {"accountProof", to_array(state.prove(address))},
          {"storageProof", std::move(slots)}};
}

// Calls.

uint64_t gas_within_means(const TransactionRequest& request, const TrieState& state) {
  return affordable_gas(as_call(request, 0), request.from, state);
}

/// Most calls are cheaper than the way to a thread. So they are tried with little gas, and given up where that shows.
std::optional<Execution> run_quickly(Query& query, Simulation& simulation, const TransactionRequest& request,
                                     uint64_t gas) {
  constexpr uint64_t quick_gas_max = 120'000;
  // With a price, the limit shows in the sender's balance.
  query.has_given_up = as_call(request, 0).max_fee_per_gas != 0 || query.chain.settings().prints;
  if (query.has_given_up) return std::nullopt;
  GasLimitTracer tracer;
  auto execution = simulation.run(request, std::min(gas, quick_gas_max), &tracer);
  query.has_given_up = gas > quick_gas_max && (!execution || tracer.depends_on_limit);
  return execution;
}

json::value call(Query& query) {
  const TransactionRequest request = query.call.transaction(query.call.at(0));
  Simulation simulation = Simulation::at(query, query.call.at(1));
  simulation.change(query.call.at(2), query.call.at(3));
  const uint64_t gas = request.gas.value_or(gas_within_means(request, simulation.state()));
  const auto execution =
      query.must_be_quick ? run_quickly(query, simulation, request, gas) : simulation.run(request, gas);
  if (!execution) return {};
  if (execution->outcome == Outcome::success) return hex(execution->output);
  query.call.fail(to_error(*execution));
  return {};
}

json::value estimate_gas(Query& query) {
  const TransactionRequest request = query.call.transaction(query.call.at(0));
  // Defaults to the next block, where the client will send the transaction.
  Simulation simulation = query.call.has(1) ? Simulation::at(query, query.call.at(1)) : Simulation::next(query);
  simulation.change(query.call.at(2), query.call.at(3));
  const uint64_t most = std::min(
      {request.gas.value_or(transaction_gas_max), transaction_gas_max, gas_within_means(request, simulation.state())});
  const auto execution = simulation.run(request, most);
  if (!execution) return {};
  if (execution->outcome != Outcome::success) {
    query.call.fail(to_error(*execution));
    return {};
  }
  const uint64_t enough = least_gas_for(*execution, most, [&](uint64_t gas) {
    const auto tried = query.chain.unknown().any() ? std::nullopt : simulation.run(request, gas);
    return tried && tried->outcome == Outcome::success;
  });
  query.printed.clear();  // printed when the transaction is sent
  return quantity(enough);
}

/// As eth_sendTransaction would send it, without the signature.
json::value fill_transaction(Query& query) {
  const TransactionRequest request = query.call.transaction(query.call.at(0));
  const Simulation next = Simulation::next(query);
  if (query.failed()) return {};
  const uint64_t nonce =
      query.chain.next_nonce(request.from, next.state().account(request.from).value_or(Account{}).nonce);
  const auto filled =
      complete(request, nonce, next.header(), query.chain, next.state(), request.nonce.value_or(nonce) == nonce);
  if (filled) return hex(encode_transaction(*filled));
  query.call.fail(RpcError::of(filled.error()));
  return {};
}

json::value dump_latest_state(Query& query) {
  if (query.call.flag(query.call.at(0))) query.call.invalid("a dump has no historical states");
  return dump_state(query);
}

json::value create_access_list(Query& query) {
  TransactionRequest request = query.call.transaction(query.call.at(0));
  Simulation simulation = Simulation::at(query, query.call.at(1));
  simulation.change(query.call.at(2), {});
  AccessTracer tracer;
  const auto execution = simulation.run(request, request.gas.value_or(question_gas_max), &tracer);
  if (!execution) return {};
  // Accounts that take part anyway are listed only for their storage.
  const Address made = execution->created.value_or(Address{});
  json::array list;
  for (const auto& [address, slots] : tracer.accessed) {
    const bool precompiled = to_uint256(address) <= precompiles_end;
    const bool known = precompiled || address == request.from || address == request.to || address == made;
    if (known && slots.empty()) continue;
    json::array keys;
    for (const uint256& slot : slots) keys.push_back(hex(to_hash(slot)));
    list.push_back({{"address", hex(address)}, {"storageKeys", std::move(keys)}});
  }
  json::object out{{"accessList", std::move(list)}, {"gasUsed", quantity(execution->gas_used)}};
  if (execution->outcome != Outcome::success) out["error"] = to_error(*execution).message;
  return out;
}

constexpr QueryMethod state_method_table[] = {
    {"eth_getBalance", get_balance, 2, true, true},
    {"eth_getTransactionCount", get_nonce, 2, true},
    {"eth_getCode", get_code, 2, true, true},
    {"eth_getStorageAt", get_storage, 3, true, true},
    {"eth_getAccount", get_account, 2, true, true},
    {"eth_getAccountInfo", get_account_info, 2, true, true},
    {"eth_getProof", get_proof, 3},
    {"eth_call", call, 4, true, true},
    {"eth_estimateGas", estimate_gas, 4},
    {"eth_createAccessList", create_access_list, 3},
    {"asterism_fillTransaction", fill_transaction, 1},
    {"anvil_dumpState", dump_latest_state, 1},
    {"hardhat_dumpState", dump_latest_state, 1},
};

}  // namespace

std::span<const QueryMethod> state_methods() { return state_method_table; }

}  // namespace asterism::ledgers
