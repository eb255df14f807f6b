#include "ledger/ethereum/simulation.h"

#include <algorithm>

#include "ledger/ethereum/block_builder.h"
#include "ledger/ethereum/print_tracer.h"
#include "ledger/evm/solidity.h"

namespace asterism::ledger {

Simulation::Simulation(Query& query, TrieState state, const BlockHeader& header)
    : query_(query), state_(std::move(state)), context_(context_of(header, query.chain)) {}

Simulation Simulation::after(Query& query, uint64_t block) {
  const BlockHeader header = query.chain.block(block).value_or(MinedBlock{}).block.header;
  return {query, query.chain.state(block), header};
}

Simulation Simulation::next(Query& query) {
  const BlockHeader header = next_header(query.chain, query.now_s);
  TrieState state = query.chain.state(query.chain.head());
  if (query.chain.settings().waiting > 0) {
    Workspaces workspaces;
    BlockBuilder(header, query.chain, state, workspaces).add_waiting([](uint64_t) {});
  }
  return {query, std::move(state), header};
}

std::optional<Execution> Simulation::run(const TransactionRequest& request, uint64_t gas, Tracer* tracer) {
  if (query_.failed()) return std::nullopt;
  const uint256 price = request.max_fee_per_gas.value_or(request.gas_price.value_or(0));
  const Transaction transaction{
      .type = TransactionType::dynamic_fee,
      .gas_limit = std::min(gas, question_gas_max),
      .max_fee_per_gas = price,
      .max_priority_fee_per_gas = std::min(request.max_priority_fee_per_gas.value_or(0), price),
      .to = request.to,
      .value = request.value,
      .data = request.data,
      .access_list = request.access_list.value_or(std::vector<AccessListEntry>{})};
  PrintTracer prints;
  if (tracer == nullptr && query_.chain.settings().prints) tracer = &prints;
  Result<Execution> execution = execute(transaction, request.from, state_, context_, development_revision, workspaces_,
                                        {.tracer = tracer, .sender_may_have_code = true, .is_question = true});
  query_.printed = std::move(prints.lines);
  if (execution) return std::move(*execution);
  query_.call.fail({.code = RpcError::refused, .message = execution.error().message});
  return std::nullopt;
}

void override_accounts(RpcCall& call, const json::value& accounts, TrieState& state) {
  if (accounts.is_null()) return;
  StateChanges changes;
  for (const json::key_value_pair& entry : accounts.is_object() ? accounts.get_object() : json::object{}) {
    const Address address = call.address(json::value(entry.key()));
    AccountChange& changed = changes[address];
    changed.account = state.account(address).value_or(Account{});
    for (const json::key_value_pair& field : entry.value().is_object() ? entry.value().get_object() : json::object{}) {
      const std::string_view name = field.key();
      if (name == "balance") changed.account->balance = call.number(field.value());
      if (name == "nonce") changed.account->nonce = call.small_number(field.value());
      if (name == "code") {
        changed.code = std::make_shared<const Code>(call.data(field.value()));
        changed.account->code_hash = keccak256(changed.code->bytes());
      }
      if (name == "movePrecompileToAddress")
        call.fail({.code = RpcError::refused, .message = "precompiled contracts cannot be moved"});
      if (name != "state" && name != "stateDiff") continue;
      changed.storage_cleared = name == "state";
      for (const json::key_value_pair& slot : field.value().is_object() ? field.value().get_object() : json::object{})
        changed.storage.emplace_back(call.number(json::value(slot.key())), call.number(slot.value()));
    }
  }
  state.apply(changes);
}

RpcError to_error(const Execution& execution) {
  if (execution.outcome != Outcome::revert) return {.code = RpcError::refused, .message = to_string(execution.outcome)};
  const auto reason = revert_reason(execution.output);
  return {.code = RpcError::reverted,
          .message = reason ? "execution reverted: " + *reason : "execution reverted",
          .data = hex(execution.output)};
}

}  // namespace asterism::ledger
