// Payments on the developers' chain, for the simulator's workload and stories.
#pragma once

#include "services/ledgers/ethereum/development_accounts.h"
#include "services/ledgers/ethereum/rpc_call.h"
#include "services/ledgers/evm/transaction.h"

namespace asterism::simulation {

inline Bytes sign_payment(const ledgers::DevelopmentAccount& payer, uint64_t nonce, ledgers::Address receiver,
                          uint64_t wei) {
  constexpr uint64_t chain_id = 31337, gas_of_payment = 21'000, gas_price = 10'000'000'000;
  ledgers::Transaction transaction{.type = ledgers::TransactionType::dynamic_fee,
                                   .chain_id = chain_id,
                                   .nonce = nonce,
                                   .gas_limit = gas_of_payment,
                                   .max_fee_per_gas = gas_price,
                                   .max_priority_fee_per_gas = 1,
                                   .to = receiver,
                                   .value = wei};
  transaction.signature = ledgers::sign(ledgers::signing_hash(transaction), payer.key).value_or(ledgers::Signature{});
  return ledgers::encode_transaction(transaction);
}

/// Of a quantity of JSON-RPC; 0 for anything else.
inline uint64_t number_of(const ledgers::json::value& quantity) {
  const auto* text = quantity.if_string();
  return text == nullptr ? 0 : ledgers::parse_uint256(std::string_view(*text)).value_or(0).saturated();
}

}  // namespace asterism::simulation
