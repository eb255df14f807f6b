// Accounts, their storage and proofs, and calls that change nothing.
#include <algorithm>

#include "ledger/ethereum/access_tracer.h"
#include "ledger/ethereum/block_builder.h"
#include "ledger/ethereum/chain_dump.h"
#include "ledger/ethereum/simulation.h"

namespace asterism::ledger {
namespace {

constexpr uint64_t precompiles_end = 0x1ff;  // the protocol's contracts have lower addresses
constexpr size_t proved_slots_max = 1024;    // of one call

TrieState state_at(Query& query, size_t parameter) {
  return query.chain.state(query.block_number(query.call.at(parameter)));
}
Account account_at(Query& query, const TrieState& state) {
  return state.account(query.call.address(query.call.at(0))).value_or(Account{});
}

json::value get_balance(Query& query) { return quantity(account_at(query, state_at(query, 1)).balance); }

json::value get_nonce(Query& query) {
  const uint64_t nonce = account_at(query, state_at(query, 1)).nonce;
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
  const json::array keys = query.call.at(1).is_array() ? query.call.at(1).get_array() : json::array{};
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

/// In the latest block, unless the client names another or the next one.
Simulation simulation_at(Query& query, const json::value& block) {
  return block == "pending" ? Simulation::next(query) : Simulation::after(query, query.block_number(block));
}

/// What the sender can pay for.
uint64_t affordable_gas(const TransactionRequest& request, const TrieState& state) {
  const uint256 price = request.max_fee_per_gas.value_or(request.gas_price.value_or(0));
  const uint256 balance = state.account(request.from).value_or(Account{}).balance;
  if (!price || balance < request.value) return UINT64_MAX;
  return ((balance - request.value) / price).saturated();
}

json::value call(Query& query) {
  const TransactionRequest request = query.call.transaction(query.call.at(0));
  Simulation simulation = simulation_at(query, query.call.at(1));
  simulation.change(query.call.at(2));
  const auto execution = simulation.run(request, request.gas.value_or(affordable_gas(request, simulation.state())));
  if (!execution) return {};
  if (execution->outcome == Outcome::success) return hex(execution->output);
  query.call.fail(to_error(*execution));
  return {};
}

/// The least gas limit with which the transaction succeeds, and up to 1.5 % more.
json::value estimate_gas(Query& query) {
  const TransactionRequest request = query.call.transaction(query.call.at(0));
  // Defaults to the next block, where the client will send the transaction.
  Simulation simulation = query.call.has(1) ? simulation_at(query, query.call.at(1)) : Simulation::next(query);
  simulation.change(query.call.at(2));
  uint64_t enough = std::min(
      {request.gas.value_or(transaction_gas_max), transaction_gas_max, affordable_gas(request, simulation.state())});
  auto execution = simulation.run(request, enough);
  if (!execution) return {};
  if (execution->outcome != Outcome::success) {
    query.call.fail(to_error(*execution));
    return {};
  }
  uint64_t too_little = execution->gas_used - 1;
  // Calls get at most 63 of 64 parts of what is left (EIP-150), and refunds come in the end: this is nearly always
  // enough.
  uint64_t attempt = std::min(enough, (execution->gas_used + 2300) * 64 / 63);
  if (execution->gas_used == 21000 && request.data.empty()) attempt = 21000;
  while (too_little + 1 < enough && !query.failed() && !query.chain.unknown().any()) {
    const auto tried = simulation.run(request, attempt);
    const bool suffices = tried && tried->outcome == Outcome::success;
    (suffices ? enough : too_little) = attempt;
    if (enough - too_little <= enough * 15 / 1000) break;
    attempt = too_little + (enough - too_little) / 2;
  }
  query.printed.clear();  // printed when the transaction is sent
  return quantity(enough);
}

json::value create_access_list(Query& query) {
  TransactionRequest request = query.call.transaction(query.call.at(0));
  Simulation simulation = simulation_at(query, query.call.at(1));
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
    {"eth_getBalance", get_balance, true}, {"eth_getTransactionCount", get_nonce, true},
    {"eth_getCode", get_code, true},       {"eth_getStorageAt", get_storage, true},
    {"eth_getAccount", get_account, true}, {"eth_getAccountInfo", get_account_info, true},
    {"eth_getProof", get_proof},           {"eth_call", call},
    {"eth_estimateGas", estimate_gas},     {"eth_createAccessList", create_access_list},
    {"anvil_dumpState", dump_state},       {"hardhat_dumpState", dump_state},
};

}  // namespace

std::span<const QueryMethod> state_methods() { return state_method_table; }

}  // namespace asterism::ledger
