#include "services/ledgers/ethereum/fill.h"

#include <algorithm>

#include "services/ledgers/ethereum/block_builder.h"

namespace asterism::ledgers {

Transaction fill(const TransactionRequest& request, uint64_t nonce, const BlockHeader& next, uint64_t chain_id) {
  Transaction transaction{
      .chain_id = chain_id,
      .nonce = request.nonce.value_or(nonce),
      .gas_limit = std::min({request.gas.value_or(next.gas_limit), next.gas_limit, transaction_gas_max}),
      .to = request.to,
      .value = request.value,
      .data = request.data,
      .access_list = request.access_list.value_or(std::vector<AccessListEntry>{})};
  if (request.gas_price) {
    transaction.type = request.access_list ? TransactionType::access_list : TransactionType::legacy;
    transaction.max_fee_per_gas = transaction.max_priority_fee_per_gas = *request.gas_price;
    return transaction;
  }
  transaction.type = TransactionType::dynamic_fee;
  const uint256 most = request.max_fee_per_gas.value_or(~uint256{});
  transaction.max_priority_fee_per_gas = request.max_priority_fee_per_gas.value_or(std::min<uint256>(usual_tip, most));
  transaction.max_fee_per_gas =
      request.max_fee_per_gas.value_or(next.base_fee.value_or(0) * 2 + transaction.max_priority_fee_per_gas);
  return transaction;
}

static Status check_request(const TransactionRequest& request, const BlockHeader& next, uint64_t chain_id) {
  constexpr ErrorCode invalid = ErrorCode::invalid_argument;
  if (request.chain_id.value_or(chain_id) != chain_id)
    return fail(invalid, "chainId does not match node's (have={}, want={})", *request.chain_id, chain_id);
  if (request.gas.value_or(0) > next.gas_limit)
    return fail(invalid, "exceeds block gas limit: have {}, most {}", *request.gas, next.gas_limit);
  const bool has_caps = request.max_fee_per_gas || request.max_priority_fee_per_gas;
  if (has_caps && request.gas_price)
    return fail(invalid, "both gasPrice and (maxFeePerGas or maxPriorityFeePerGas) specified");
  const bool has_list = request.access_list && !request.access_list->empty();
  const TransactionType least = !request.authorizations.empty() ? TransactionType::set_code
                                : has_caps                      ? TransactionType::dynamic_fee
                                : has_list                      ? TransactionType::access_list
                                                                : TransactionType::legacy;
  if (request.type.value_or(least) < least)
    return fail(invalid, "the transaction has fields that type {} lacks", static_cast<int>(*request.type));
  return {};
}

Result<Transaction> complete(const TransactionRequest& request, uint64_t nonce, const BlockHeader& next,
                             const ChainReader& chain, const WorldState& state, bool runs_on_state) {
  TRY_STATUS(check_request(request, next, chain.settings().chain_id()));
  Transaction transaction = fill(request, nonce, next, chain.settings().chain_id());
  transaction.authorizations = request.authorizations;
  transaction.type =
      request.authorizations.empty() ? request.type.value_or(transaction.type) : TransactionType::set_code;
  if (transaction.type < TransactionType::dynamic_fee && !request.gas_price)
    transaction.max_fee_per_gas = transaction.max_priority_fee_per_gas = next.base_fee.value_or(0) + usual_tip;
  if (request.gas) return transaction;
  const uint64_t affordable = affordable_gas(transaction, request.from, state);
  if (!runs_on_state && affordable >= transaction.gas_limit) return transaction;

  const BlockContext context = context_of(next, chain);
  Workspaces workspaces;
  const auto run = [&](uint64_t gas) {
    transaction.gas_limit = gas;
    return execute(transaction, request.from, state, context, development_revision, workspaces,
                   {.sender_may_have_code = true, .is_question = true});
  };
  // Not less than the intrinsic gas, so that a sender without ether is told that.
  const IntrinsicGas intrinsic = intrinsic_gas(transaction, development_revision);
  const uint64_t most = std::min(transaction.gas_limit, std::max({affordable, intrinsic.gas, intrinsic.floor}));
  TRY(const Execution first, run(most));
  if (first.outcome != Outcome::success) return transaction;  // it is mined, and fails there
  transaction.gas_limit = least_gas_for(first, most, [&](uint64_t gas) {
    const auto tried = run(gas);
    return tried && tried->outcome == Outcome::success;
  });
  return transaction;
}

Transaction as_call(const TransactionRequest& request, uint64_t gas) {
  const uint256 price = request.max_fee_per_gas.value_or(request.gas_price.value_or(0));
  const uint256 tip = request.max_priority_fee_per_gas.value_or(request.gas_price.value_or(0));
  const bool sets_code = !request.authorizations.empty() || request.type == TransactionType::set_code;
  return {.type = sets_code ? TransactionType::set_code : TransactionType::dynamic_fee,
          .chain_id = request.chain_id,
          .gas_limit = gas,
          .max_fee_per_gas = price,
          .max_priority_fee_per_gas = std::min(tip, price),
          .to = request.to,
          .value = request.value,
          .data = request.data,
          .access_list = request.access_list.value_or(std::vector<AccessListEntry>{}),
          .authorizations = request.authorizations};
}

uint64_t affordable_gas(const Transaction& transaction, const Address& sender, const WorldState& state) {
  const uint256 balance = state.account(sender).value_or(Account{}).balance;
  if (!transaction.max_fee_per_gas || balance < transaction.value) return UINT64_MAX;
  return ((balance - transaction.value) / transaction.max_fee_per_gas).saturated();
}

uint64_t least_gas_for(const Execution& succeeded, uint64_t enough, const std::function<bool(uint64_t)>& suffices) {
  const uint64_t used = succeeded.gas_before_refund;
  if (used >= enough || suffices(used)) return std::min(used, enough);
  uint64_t too_little = used;
  // Calls get at most 63 of 64 parts of what is left (EIP-150): this is nearly always enough.
  uint64_t attempt = std::min(enough, (used + 2300) * 64 / 63);
  while (enough - too_little > enough * 15 / 1000) {
    (suffices(attempt) ? enough : too_little) = attempt;
    attempt = too_little + (enough - too_little) / 2;
  }
  return enough;
}

}  // namespace asterism::ledgers
