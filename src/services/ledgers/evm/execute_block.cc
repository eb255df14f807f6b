#include "services/ledgers/evm/execute_block.h"

#include <algorithm>

#include "engine/base/digest.h"

namespace asterism::ledgers {
namespace {

constexpr Address address_from(std::string_view digits) {
  Address address;
  const auto value = [](char c) { return c <= '9' ? c - '0' : c - 'a' + 10; };
  for (size_t i = 0; i < address.bytes.size(); ++i) {
    address.bytes[i] = static_cast<uint8_t>(value(digits[2 * i]) * 16 + value(digits[2 * i + 1]));
  }
  return address;
}

constexpr Address system_address = address_from("fffffffffffffffffffffffffffffffffffffffe");
constexpr Address beacon_roots = address_from("000f3df6d732807ef1319fb7b8bb8522d0beac02");            // EIP-4788
constexpr Address block_hashes = address_from("0000f90827f1c53a10cb7a02335b175320002935");            // EIP-2935
constexpr Address deposit_contract = address_from("00000000219ab540356cbb839cbe05303d7705fa");        // EIP-6110
constexpr Address withdrawal_requests = address_from("00000961ef480eb55e80d19ad83579a64c007002");     // EIP-7002
constexpr Address consolidation_requests = address_from("0000bbddc7ce488642fb579f8b00f3a590007251");  // EIP-7251

std::unexpected<Error> refuse_block(std::string message) {
  return fail(Error{ErrorCode::invalid_argument, std::move(message)});
}

/// A call that the protocol makes by itself. Nothing where there is no code.
std::optional<Execution> call_contract(const Address& contract, BytesView input, const BlockContext& context,
                                       Revision revision, ChainState& world, Workspaces& workspaces) {
  JournaledState state(world, revision);
  if (state.code(state.entry(contract))->size() == 0) return std::nullopt;
  const TransactionContext transaction{.origin = system_address};
  Machine machine(revision, context, transaction, state, workspaces, nullptr);
  constexpr int64_t gas = 30'000'000;
  const CallResult result = machine.call(
      {.gas = gas, .sender = system_address, .recipient = contract, .code_address = contract, .input = input});
  Execution execution{.outcome = result.outcome, .output = Bytes(result.output)};
  world.apply(state.changes());
  return execution;
}

void pay(ChainState& state, Revision revision, const Address& to, const uint256& amount) {
  JournaledState changed(state, revision);
  changed.add_balance(changed.entry(to), amount);
  state.apply(changed.changes());
}

/// Rewards the miners of the block and of its ommers, in revisions with proof of work.
void pay_rewards(const Block& block, Revision revision, ChainState& state) {
  if (revision >= Revision::paris) return;
  const uint64_t ethers = revision >= Revision::constantinople ? 2 : revision >= Revision::byzantium ? 3 : 5;
  const uint256 reward = uint256{1'000'000'000'000'000'000} * ethers;
  for (const BlockHeader& ommer : block.ommers) {
    pay(state, revision, ommer.coinbase, reward * (8 + ommer.number - block.header.number) / 8);
  }
  pay(state, revision, block.header.coinbase, reward + reward / 32 * block.ommers.size());
}

/// The fields of a deposit's log, one after the other (EIP-6110). Nothing where it is encoded otherwise than by the
/// deposit contract.
std::optional<Bytes> read_deposit(BytesView data) {
  constexpr std::array<size_t, 5> sizes = {48, 32, 8, 96, 8};
  Bytes fields;
  uint64_t place = 32 * sizes.size();
  for (size_t i = 0; i < sizes.size(); ++i) {
    const size_t padded = (sizes[i] + 31) / 32 * 32;
    if (data.size() < place + 32 + padded || load_uint256(data.data() + 32 * i) != place ||
        load_uint256(data.data() + place) != sizes[i]) {
      return std::nullopt;
    }
    fields += data.substr(place + 32, sizes[i]);
    place += 32 + padded;
  }
  return data.size() == place ? std::optional(fields) : std::nullopt;
}

Result<Bytes> read_deposits(const std::vector<Receipt>& receipts) {
  static const Hash deposit_event = keccak256("DepositEvent(bytes,bytes,bytes,bytes,bytes)");
  Bytes deposits;
  for (const Receipt& receipt : receipts) {
    for (const LogEntry& log : receipt.logs) {
      if (log.address != deposit_contract || log.topics.empty() || log.topics[0] != deposit_event) continue;
      const std::optional<Bytes> deposit = read_deposit(log.data);
      if (!deposit) return refuse_block("malformed deposit");
      deposits += *deposit;
    }
  }
  return deposits;
}

Hash sha256_of(BytesView bytes) { return from_bytes<Hash>(asterism::sha256(bytes)); }

Status compare(const Block& block, const std::vector<Receipt>& receipts, const std::vector<Bytes>& requests,
               const ChainState& state) {
  const BlockHeader& header = block.header;
  Bloom bloom;
  uint64_t blobs = 0;
  for (const Receipt& receipt : receipts) {
    const Bloom added = bloom_of(receipt.logs);
    for (size_t i = 0; i < bloom.bytes.size(); ++i) bloom.bytes[i] |= added.bytes[i];
  }
  for (const Transaction& transaction : block.transactions) blobs += transaction.blob_hashes.size();
  const uint64_t gas_used = receipts.empty() ? 0 : receipts.back().cumulative_gas_used;
  if (header.gas_used != gas_used) return refuse_block("invalid gas used");
  if (header.blob_gas_used && *header.blob_gas_used != blobs * gas_per_blob)
    return refuse_block("invalid blob gas used");
  if (header.logs_bloom != bloom) return refuse_block("invalid bloom");
  if (header.receipts_root != root_of(receipts)) return refuse_block("invalid receipt root hash");
  if (header.transactions_root != root_of(block.transactions)) return refuse_block("invalid transaction root hash");
  if (header.ommers_hash != hash_of(block.ommers)) return refuse_block("invalid ommers hash");
  if (block.withdrawals.has_value() != header.withdrawals_root.has_value() ||
      (block.withdrawals && *header.withdrawals_root != root_of(*block.withdrawals))) {
    return refuse_block("invalid withdrawals root hash");
  }
  if (header.requests_hash && *header.requests_hash != hash_of_requests(requests)) {
    return refuse_block("invalid requests hash");
  }
  if (header.state_root != state.root()) return refuse_block("invalid merkle root");
  return {};
}

}  // namespace

BlockContext context_of(const BlockHeader& header, const BlockRules& rules) {
  BlockContext context{
      .number = header.number,
      .timestamp = header.timestamp,
      .gas_limit = header.gas_limit,
      .coinbase = header.coinbase,
      .base_fee = header.base_fee.value_or(0),
      .prev_randao = rules.revision >= Revision::paris ? to_uint256(header.mix_hash) : header.difficulty,
      .blobs_max = rules.blobs.blobs_max,
      .chain_id = rules.chain_id,
      .block_hash = rules.block_hash};
  if (header.excess_blob_gas) {
    context.blob_base_fee = blob_base_fee(*header.excess_blob_gas, rules.blobs.update_fraction);
  }
  return context;
}

void begin_block(const BlockHeader& header, const BlockContext& context, Revision revision, ChainState& state,
                 Workspaces& workspaces) {
  if (revision >= Revision::cancun && header.parent_beacon_block_root) {
    call_contract(beacon_roots, header.parent_beacon_block_root->view(), context, revision, state, workspaces);
  }
  if (revision >= Revision::prague) {
    call_contract(block_hashes, header.parent_hash.view(), context, revision, state, workspaces);
  }
}

Result<std::vector<Bytes>> end_block(const Block& block, const std::vector<Receipt>& receipts,
                                     const BlockContext& context, Revision revision, ChainState& state,
                                     Workspaces& workspaces) {
  pay_rewards(block, revision, state);
  for (const Withdrawal& withdrawal : block.withdrawals.value_or(std::vector<Withdrawal>{})) {
    constexpr uint64_t gwei = 1'000'000'000;
    pay(state, revision, withdrawal.address, uint256{withdrawal.amount_gwei} * gwei);
  }
  std::vector<Bytes> requests;
  if (revision < Revision::prague) return requests;
  TRY(const Bytes deposits, read_deposits(receipts));
  if (!deposits.empty()) requests.push_back(Bytes(1, 0) + deposits);
  char type = 1;
  for (const Address& contract : {withdrawal_requests, consolidation_requests}) {
    const auto answer = call_contract(contract, {}, context, revision, state, workspaces);
    if (!answer || answer->outcome != Outcome::success)
      return refuse_block("a contract of the protocol is missing or fails");
    if (!answer->output.empty()) requests.push_back(Bytes(1, type) + answer->output);
    ++type;
  }
  return requests;
}

Hash hash_of_requests(const std::vector<Bytes>& requests) {
  Bytes hashes;
  for (const Bytes& request : requests) hashes += sha256_of(request).view();
  return sha256_of(hashes);
}

Result<std::vector<Receipt>> execute_block(const Block& block, const BlockRules& rules, ChainState& state,
                                           Workspaces& workspaces) {
  const Revision revision = rules.revision;
  const BlockContext context = context_of(block.header, rules);
  begin_block(block.header, context, revision, state, workspaces);
  std::vector<Receipt> receipts;
  uint64_t gas_used = 0, blobs = 0;
  for (const Transaction& transaction : block.transactions) {
    // In Frontier signatures may be high (EIP-2).
    const std::optional<Address> sender = revision == Revision::frontier
                                              ? recover_signer(signing_hash(transaction), transaction.signature)
                                              : sender_of(transaction);
    if (!sender) return refuse_block("invalid transaction v, r, s values");
    if (transaction.gas_limit > context.gas_limit - gas_used) return refuse_block("gas limit reached");
    blobs += transaction.blob_hashes.size();
    if (blobs > context.blobs_max) return refuse_block("too many blobs in block");
    TRY(Execution execution, execute(transaction, *sender, state, context, revision, workspaces));
    state.apply(execution.changes);
    gas_used += execution.gas_used;
    Receipt& receipt = receipts.emplace_back();
    receipt = {.type = transaction.type,
               .success = execution.outcome == Outcome::success,
               .cumulative_gas_used = gas_used,
               .logs = std::move(execution.logs)};
    if (revision < Revision::byzantium) receipt.state_root = state.root();
  }
  TRY(const std::vector<Bytes> requests, end_block(block, receipts, context, revision, state, workspaces));
  TRY_STATUS(compare(block, receipts, requests, state));
  return receipts;
}

}  // namespace asterism::ledgers
