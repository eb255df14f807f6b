#include "services/ledgers/ethereum/imported_blocks.h"

#include "services/ledgers/ethereum/block_builder.h"

namespace asterism::ledgers {

/// Each replica's core runs a block in one go.
constexpr uint64_t imported_gas_max = 120'000'000;

Activation rules_of(const BlockHeader& header, const ForkSchedule& schedule) {
  Activation found;
  for (const Activation& each : schedule.activations)
    if (header.number >= each.block && header.timestamp >= each.time_s) found = each;
  if (found.revision == Revision::london && !header.difficulty) found.revision = Revision::paris;
  return found;
}

BlockRules block_rules(const Activation& rules, const ChainReader& chain) {
  return {.revision = rules.revision,
          .chain_id = chain.settings().chain_id(),
          .blobs = rules.blobs,
          .block_hash = [&chain](uint64_t number) { return chain.block_hash(number); }};
}

Status check_excess_blob_gas(const BlockHeader& header, const Activation& rules) {
  // The price is e to the power of this quotient. Calls at the block divide by the fraction of the chain's own rules.
  constexpr uint64_t exponent_max = 100;
  const uint64_t fraction = std::min(rules.blobs.update_fraction, blob_schedule(development_revision).update_fraction);
  if (header.excess_blob_gas.value_or(0) <= exponent_max * fraction) return {};
  return fail(ErrorCode::invalid_argument, "the excess blob gas is above {}", exponent_max * fraction);
}

static Status check_place(const Block& block, const ChainReader& chain) {
  const MinedBlock head = chain.block(chain.head()).value_or(MinedBlock{});
  if (block.header.number != chain.head() + 1 || block.header.parent_hash != head.hash)
    return fail(ErrorCode::invalid_argument,
                "it does not follow the chain's latest block {}: is it of the same genesis.json?", chain.head());
  if (block.header.timestamp < head.block.header.timestamp)
    return fail(ErrorCode::invalid_argument, "it is older than its parent");
  uint256 gas;
  for (const Transaction& transaction : block.transactions) gas += transaction.gas_limit;
  if (std::min<uint256>(gas, block.header.gas_limit) > imported_gas_max)
    return fail(ErrorCode::invalid_argument, "its transactions may use more than {} gas", imported_gas_max);
  return {};
}

/// Of a transaction that has run.
static TransactionOutcome imported_outcome(const Transaction& transaction, const BlockHeader& header) {
  // Unlike sender_of(), this takes Frontier's high signatures.
  const Address sender = recover_signer(signing_hash(transaction), transaction.signature).value_or(Address{});
  const uint256 base_fee = std::min(header.base_fee.value_or(0), transaction.max_fee_per_gas);
  const uint256 tip = std::min(transaction.max_priority_fee_per_gas, transaction.max_fee_per_gas - base_fee);
  TransactionOutcome outcome{.sender = sender, .gas_price = base_fee + tip};
  if (!transaction.to) outcome.created = contract_address(sender, transaction.nonce);
  return outcome;
}

Result<MinedBlock> run_imported(const Block& block, const ForkSchedule& schedule, const ChainReader& chain,
                                TrieState& state, Workspaces& workspaces) {
  const Activation rules = rules_of(block.header, schedule);
  TRY_STATUS(check_place(block, chain));
  TRY_STATUS(check_excess_blob_gas(block.header, rules));
  TRY(std::vector<Receipt> receipts, execute_block(block, block_rules(rules, chain), state, workspaces));
  MinedBlock mined{.hash = hash_of(block.header), .block = block, .imported = ImportedFacts{.rules = rules}};
  uint64_t gas_before = 0;
  for (size_t i = 0; i < receipts.size(); ++i) {
    Receipt& receipt = receipts[i];
    TransactionOutcome outcome = imported_outcome(block.transactions[i], block.header);
    outcome.success = receipt.success;
    outcome.gas_used = receipt.cumulative_gas_used - gas_before;
    gas_before = receipt.cumulative_gas_used;
    outcome.logs = std::move(receipt.logs);
    mined.outcomes.push_back(std::move(outcome));
    if (receipt.state_root) mined.imported->state_roots.push_back(*receipt.state_root);
  }
  return mined;
}

}  // namespace asterism::ledgers
