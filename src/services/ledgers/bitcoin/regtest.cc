#include "services/ledgers/bitcoin/regtest.h"

#include <algorithm>

#include "services/ledgers/bitcoin/evaluation.h"
#include "services/ledgers/bitcoin/signature_operations.h"
#include "services/ledgers/defects.h"

namespace asterism::bitcoin {
namespace {

constexpr uint32_t lock_time_is_time = 500'000'000;  // smaller ones are heights

// BIP 68: what an input's sequence says about the age of the output that it spends.
constexpr uint32_t sequence_says_nothing = 1u << 31;
constexpr uint32_t sequence_is_time = 1u << 22;
constexpr uint32_t sequence_mask = 0xffff;
constexpr int sequence_time_shift = 9;  // in units of 512 seconds

std::unexpected<Error> bad(std::string_view reason) { return fail(ErrorCode::invalid_argument, "{}", reason); }

const BlockNode& ancestor(const BlockNode& node, uint64_t height) {
  const BlockNode* at = &node;
  while (at->height > height) at = at->parent;
  return *at;
}

bool is_old_enough(const UnspentOutput& spent, uint32_t sequence, const BlockNode& parent) {
  if ((sequence & sequence_says_nothing) != 0) return true;
  const uint64_t age = sequence & sequence_mask;
  if ((sequence & sequence_is_time) == 0) return spent.height + age <= parent.height + 1;
  const BlockNode& before = ancestor(parent, std::max(spent.height, 1u) - 1);
  return median_time_past(before) + (age << sequence_time_shift) <= median_time_past(parent);
}

bool is_unspendable(const Output& output) {
  return output.script.size() > script_bytes_max || output.script.starts_with(static_cast<char>(op_return));
}

Bytes height_script(uint64_t height) {
  Bytes script;
  write_push(script, static_cast<int64_t>(height));
  return script;
}

Status check_header(const BlockHeader& header, const BlockNode& parent, uint64_t now_s) {
  if (header.bits != regtest_bits) return bad("bad-diffbits");
  if (!has_work(header)) return bad("high-hash");
  if (header.time_s <= median_time_past(parent)) return bad("time-too-old");
  if (header.time_s > now_s + block_ahead_s_max) return bad("time-too-new");
  if (static_cast<int32_t>(header.version) < 4) {  // BIP 34, 66 and 65
    return fail(ErrorCode::invalid_argument, "bad-version(0x{:08x})", header.version);
  }
  return {};
}

/// So that a coinbase may commit to the witnesses of the block (BIP 141).
void commit_to_witnesses(Block& block) {
  Transaction& coinbase = block.transactions[0];
  coinbase.inputs[0].witness = {Bytes(32, '\0')};
  Bytes committed(witness_root(block).view());
  committed += coinbase.inputs[0].witness[0];
  Bytes script("\x6a\x24\xaa\x21\xa9\xed", 6);
  script += hash256(committed).view();
  coinbase.outputs.push_back({.value = 0, .script = std::move(script)});
}

}  // namespace

Block regtest_genesis() {
  Bytes script, key_script;
  from_hex(
      "04ffff001d0104455468652054696d65732030332f4a616e2f32303039204368616e63656c6c6f72206f6e206272696e6b206f6620736563"
      "6f6e64206261696c6f757420666f722062616e6b73",
      script);
  from_hex(
      "4104678afdb0fe5548271967f1a67130b7105cd6a828e03909a67962e0ea1f61deb649f6bc3f4cef38c4f35504e51ec112de5c384df7ba0b"
      "8d578a4c702b6bf11d5fac",
      key_script);
  Block block;
  block.transactions.push_back({.version = 1,
                                .inputs = {{.previous = no_output, .script = script, .witness = {}}},
                                .outputs = {{50 * coin, key_script}}});
  block.header = {.version = 1,
                  .previous = {},
                  .merkle_root = transactions_root(block).root,
                  .time_s = 1'296'688'602,
                  .bits = regtest_bits,
                  .nonce = 2};
  return block;
}

int64_t regtest_subsidy(uint64_t height) {
  const uint64_t halvings = height / regtest_halving_blocks;
  return halvings < 64 ? (50 * coin) >> halvings : 0;
}

uint32_t median_time_past(const BlockNode& node) {
  std::array<uint32_t, 11> times{};
  size_t count = 0;
  for (const BlockNode* at = &node; at != nullptr && count < times.size(); at = at->parent) {
    times[count++] = at->block.header.time_s;
  }
  std::sort(times.begin(), times.begin() + count);
  return times[count / 2];
}

bool is_final(const Transaction& transaction, const BlockNode& parent) {
  const uint32_t lock_time = transaction.lock_time;
  const uint64_t now = lock_time < lock_time_is_time ? parent.height + 1 : median_time_past(parent);
  return lock_time == 0 || lock_time < now ||
         std::ranges::all_of(transaction.inputs, [](const Input& input) { return input.sequence == sequence_final; });
}

bool is_old_enough(const Transaction& transaction, std::span<const UnspentOutput> spent, const BlockNode& parent) {
  for (size_t i = 0; i < spent.size() && transaction.version >= 2; ++i)
    if (!is_old_enough(spent[i], transaction.inputs[i].sequence, parent)) return false;
  return true;
}

Result<int64_t> check_inputs(const Transaction& transaction, std::span<const UnspentOutput> spent,
                             const BlockNode& parent) {
  int64_t fee = 0;
  for (const UnspentOutput& each : spent) {
    if (each.is_coinbase && parent.height + 1 < each.height + coinbase_maturity)
      return bad("bad-txns-premature-spend-of-coinbase");
    fee += each.output.value;
  }
  if (!is_old_enough(transaction, spent, parent)) return bad("bad-txns-nonfinal");
  for (const Output& output : transaction.outputs) fee -= output.value;
  if (fee < 0) return bad("bad-txns-in-belowout");
  return fee;
}

Status check_scripts(const Transaction& transaction, std::span<const UnspentOutput> spent, ScriptFlags flags) {
  std::vector<Output> outputs;
  for (const UnspentOutput& each : spent) outputs.push_back(each.output);
  const Spending spending(transaction, std::move(outputs));
  for (size_t i = 0; i < transaction.inputs.size(); ++i) {
    const ScriptError error = verify_input(spending, i, flags);
    if (error == ScriptError::ok) continue;
    const bool is_policy =
        flags != verify::consensus && verify_input(spending, i, verify::consensus) == ScriptError::ok;
    return fail(ErrorCode::invalid_argument, "{} ({})",
                is_policy ? "non-mandatory-script-verify-flag" : "mandatory-script-verify-flag-failed",
                reject_text(error));
  }
  return {};
}

Block mine_regtest(const BlockNode& parent, std::vector<Transaction> transactions, int64_t fees, Bytes script,
                   uint32_t time_s) {
  const uint64_t height = parent.height + 1;
  Block block{
      .header = {.version = 4, .previous = parent.id, .merkle_root = {}, .time_s = time_s, .bits = regtest_bits},
      .transactions = std::move(transactions)};
  const bool has_witness = std::ranges::any_of(block.transactions, &Transaction::has_witness);
  // A coinbase's script has at least two bytes, which the first heights alone do not fill.
  block.transactions.insert(block.transactions.begin(),
                            {.inputs = {{.previous = no_output, .script = height_script(height) + '\0', .witness = {}}},
                             .outputs = {{regtest_subsidy(height) + fees, std::move(script)}}});
  if (has_witness) commit_to_witnesses(block);
  block.header.merkle_root = transactions_root(block).root;
  while (!has_work(block.header)) ++block.header.nonce;
  return block;
}

Status RegtestRules::check(const Block& block, const BlockNode& parent, uint64_t now_s) const {
  TRY_STATUS(check_header(block.header, parent, now_s));
  const MerkleRoot root = transactions_root(block);
  if (root.root != block.header.merkle_root) return bad("bad-txnmrklroot");
  if (root.is_ambiguous) return bad("bad-txns-duplicate");
  if (block.transactions.empty() || !block.transactions[0].is_coinbase()) return bad("bad-cb-missing");
  if (weight(block) > block_weight_max) return bad("bad-blk-weight");
  for (const Transaction& transaction : block.transactions) {
    if (transaction.is_coinbase() && &transaction != block.transactions.data()) return bad("bad-cb-multiple");
    TRY_STATUS(check_transaction(transaction));
    if (!is_final(transaction, parent)) return bad("bad-txns-nonfinal");
  }
  if (!block.transactions[0].inputs[0].script.starts_with(height_script(parent.height + 1))) {
    return bad("bad-cb-height");  // BIP 34
  }
  if (!has_valid_witness_commitment(block)) return bad("bad-witness-merkle-match");
  return {};
}

Result<RegtestRules::Undo> RegtestRules::connect(const Block& block, const BlockNode& parent) {
  const std::span<const Transaction> transactions = block.transactions;
  Undo undo;
  size_t connected = 0, cost = 0;
  const auto refuse = [&](std::unexpected<Error> error) {
    disconnect(transactions.first(connected), undo);
    return error;
  };
  int64_t created = 0, allowed = regtest_subsidy(parent.height + 1);
  for (const Output& output : transactions[0].outputs) created += output.value;
  for (const Transaction& transaction : transactions) {
    const size_t spent_before = undo.size();
    const auto fee = connect(transaction, parent, undo);
    if (!fee) return refuse(fail(fee.error()));
    ++connected;
    allowed += *fee;
    cost += signature_operations_cost(transaction, std::span(undo).subspan(spent_before));
    if (cost > signature_operations_cost_max) return refuse(bad("bad-blk-sigops"));
  }
  if (created > allowed && !defects_.has(defect::accept_any_reward)) return refuse(bad("bad-cb-amount"));
  return undo;
}

/// Returns the fee, or changes nothing.
Result<int64_t> RegtestRules::connect(const Transaction& transaction, const BlockNode& parent, Undo& undo) {
  const bool is_coinbase = transaction.is_coinbase();
  OutPoint place{.transaction = txid(transaction)};
  for (; place.index < transaction.outputs.size(); ++place.index) {
    if (outputs_.find(place)) return bad("bad-txns-BIP30");
  }
  int64_t fee = 0;
  if (!is_coinbase) {
    std::vector<UnspentOutput> spent;
    for (const Input& input : transaction.inputs) {
      auto found = outputs_.find(input.previous);
      if (!found) return bad("bad-txns-inputs-missingorspent");
      spent.push_back(std::move(*found));
    }
    TRY(fee, check_inputs(transaction, spent, parent));
    TRY_STATUS(check_scripts(transaction, spent, verify::consensus));
    for (const Input& input : transaction.inputs) outputs_.remove(input.previous);
    std::ranges::move(spent, std::back_inserter(undo));
  }
  const auto height = static_cast<uint32_t>(parent.height + 1);
  for (place.index = 0; place.index < transaction.outputs.size(); ++place.index) {
    const Output& output = transaction.outputs[place.index];
    if (!is_unspendable(output)) outputs_.add(place, {.output = output, .height = height, .is_coinbase = is_coinbase});
  }
  return fee;
}

/// Backwards, since a transaction may spend what one before it in the block created.
void RegtestRules::disconnect(std::span<const Transaction> transactions, const Undo& undo) {
  size_t left = undo.size();
  for (size_t i = transactions.size(); i-- > 0;) {
    const Transaction& transaction = transactions[i];
    OutPoint place{.transaction = txid(transaction)};
    const uint32_t kept = defects_.has(defect::keep_undone_outputs) && !transaction.is_coinbase() ? 1 : 0;
    for (place.index = kept; place.index < transaction.outputs.size(); ++place.index) outputs_.remove(place);
    if (transaction.is_coinbase()) continue;
    ASSERT(left >= transaction.inputs.size());
    left -= transaction.inputs.size();
    for (size_t j = 0; j < transaction.inputs.size(); ++j) {
      outputs_.add(transaction.inputs[j].previous, undo[left + j]);
    }
  }
  ASSERT(left == 0);
}

}  // namespace asterism::bitcoin
