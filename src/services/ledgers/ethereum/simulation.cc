#include "services/ledgers/ethereum/simulation.h"

#include <algorithm>

#include "services/ledgers/ethereum/block_builder.h"
#include "services/ledgers/ethereum/fill.h"
#include "services/ledgers/ethereum/print_tracer.h"
#include "services/ledgers/evm/solidity.h"

namespace asterism::ledgers {

Simulation::Simulation(Query& query, TrieState state, const BlockHeader& header)
    : query_(query), state_(std::move(state)), header_(header), context_(context_of(header, query.chain)) {}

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

void Simulation::change(const json::value& accounts, const json::value& block) {
  override_accounts(query_.call, accounts, state_);
  context_ = override_block(query_.call, block, header_, std::move(context_));
  has_chosen_base_fee_ = !member(block, "baseFeePerGas").is_null() || !member(block, "baseFee").is_null();
}

std::optional<Execution> Simulation::run(const TransactionRequest& request, uint64_t gas, Tracer* tracer) {
  if (query_.failed()) return std::nullopt;
  const Transaction transaction = as_call(request, std::min(gas, question_gas_max));
  // As in geth and anvil, a call without a price sees no base fee.
  BlockContext context = context_;
  if (!transaction.max_fee_per_gas && !has_chosen_base_fee_) context.base_fee = 0;
  PrintTracer prints;
  if (tracer == nullptr && query_.chain.settings().prints) tracer = &prints;
  Result<Execution> execution = execute(transaction, request.from, state_, context, development_revision, workspaces_,
                                        {.tracer = tracer, .sender_may_have_code = true, .is_question = true});
  query_.printed = std::move(prints.lines);
  if (execution) return std::move(*execution);
  query_.call.fail({.code = RpcError::refused, .message = execution.error().message});
  return std::nullopt;
}

void override_accounts(RpcCall& call, const json::value& accounts, TrieState& state) {
  StateChanges changes;
  for (const json::key_value_pair& entry : call.map(accounts, "state overrides")) {
    const json::value& wanted = entry.value();
    call.expect_members(wanted, "state overrides", {"balance", "nonce", "code", "state", "stateDiff"});
    const Address address = call.address(json::value(entry.key()));
    AccountChange& changed = changes[address];
    Account& account = changed.account.emplace(state.account(address).value_or(Account{}));
    if (const json::value& value = member(wanted, "balance"); !value.is_null()) account.balance = call.number(value);
    if (const json::value& value = member(wanted, "nonce"); !value.is_null()) account.nonce = call.small_number(value);
    if (const json::value& value = member(wanted, "code"); !value.is_null()) {
      changed.code = std::make_shared<const Code>(call.data(value));
      account.code_hash = keccak256(changed.code->bytes());
    }
    const json::value &whole = member(wanted, "state"), &some = member(wanted, "stateDiff");
    changed.storage_cleared = !whole.is_null();
    if (changed.storage_cleared && !some.is_null()) call.invalid("an account has both 'state' and 'stateDiff'");
    for (const json::key_value_pair& slot : call.map(changed.storage_cleared ? whole : some, "storage"))
      changed.storage.emplace_back(call.number(json::value(slot.key())), call.number(slot.value()));
  }
  if (!changes.empty()) state.apply(changes);
}

/// Several fields have one name in geth and another in anvil.
BlockContext override_block(RpcCall& call, const json::value& overrides, BlockHeader& header, BlockContext context) {
  call.expect_members(
      overrides, "block overrides",
      {"number", "blockNumber", "time", "timestamp", "gasLimit", "feeRecipient", "coinbase", "prevRandao", "random",
       "baseFeePerGas", "baseFee", "blobBaseFee", "difficulty", "withdrawals", "blockHash"});
  std::map<uint64_t, Hash> hashes;
  for (const json::key_value_pair& field : call.map(overrides, "block overrides")) {
    const std::string_view name = field.key();
    const json::value& value = field.value();
    if (value.is_null()) continue;
    if (name == "number" || name == "blockNumber") context.number = header.number = call.small_number(value);
    if (name == "time" || name == "timestamp") context.timestamp = header.timestamp = call.small_number(value);
    if (name == "gasLimit") context.gas_limit = header.gas_limit = call.small_number(value);
    if (name == "feeRecipient" || name == "coinbase") context.coinbase = header.coinbase = call.address(value);
    if (name == "prevRandao" || name == "random") header.mix_hash = to_hash(context.prev_randao = call.number(value));
    if (name == "baseFeePerGas" || name == "baseFee") header.base_fee = context.base_fee = call.number(value);
    if (name == "blobBaseFee") context.blob_base_fee = call.number(value);
    if (name == "difficulty") header.difficulty = call.number(value);
    if (name == "withdrawals" && !call.list(value, "withdrawals").empty())
      call.fail({.code = RpcError::refused, .message = "there are no withdrawals here"});
    if (name != "blockHash") continue;
    for (const json::key_value_pair& each : call.map(value, "block hashes"))
      hashes[call.small_number(json::value(each.key()))] = call.hash(each.value());
  }
  if (hashes.empty()) return context;
  context.block_hash = [chosen = std::move(hashes), others = context.block_hash](uint64_t number) {
    const auto found = chosen.find(number);
    return found == chosen.end() ? others(number) : found->second;
  };
  return context;
}

RpcError to_error(const Execution& execution) {
  if (execution.outcome != Outcome::revert) return {.code = RpcError::refused, .message = to_string(execution.outcome)};
  const auto reason = revert_reason(execution.output);
  return {.code = RpcError::reverted,
          .message = reason ? "execution reverted: " + *reason : "execution reverted",
          .data = hex(execution.output)};
}

}  // namespace asterism::ledgers
