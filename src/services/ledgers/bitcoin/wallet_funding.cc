// How a wallet chooses coins and change for a payment.
#include "services/ledgers/bitcoin/output_form.h"
#include "services/ledgers/bitcoin/policy.h"
#include "services/ledgers/bitcoin/wallet.h"

namespace asterism::bitcoin {
namespace {

size_t output_size(const Output& output) {
  Bytes bytes;
  ByteWriter out(bytes);
  write_output(out, output);
  return bytes.size();
}

/// In equal parts; the first one pays what is left over.
Status share_fee(std::vector<Output>& outputs, const std::set<size_t>& paying, int64_t fee) {
  const auto count = static_cast<int64_t>(paying.size());
  for (const size_t place : paying) {
    Output& output = outputs[place];
    output.value -= fee / count + (place == *paying.begin() ? fee % count : 0);
    if (output.value < dust_limit(output))
      return fail(ErrorCode::invalid_argument, "The transaction amount is too small to pay the fee");
  }
  return {};
}

/// Returns what the outputs have in all.
Result<int64_t> check_funding(const std::vector<Output>& outputs, const Wallet::Funding& funding) {
  constexpr ErrorCode invalid = ErrorCode::invalid_argument;
  if (outputs.empty()) return fail(invalid, "Transaction must have at least one recipient");
  if (funding.change_position.value_or(0) > outputs.size()) return fail(invalid, "changePosition out of bounds");
  if (!funding.paying_outputs.empty() && *funding.paying_outputs.rbegin() >= outputs.size())
    return fail(invalid, "Invalid parameter, position too large: {}", *funding.paying_outputs.rbegin());
  int64_t sum = 0;
  for (const Output& output : outputs) {
    if (output.value < dust_limit(output)) return fail(invalid, "Transaction amount too small");
    if (output.value > value_max - sum) return fail(ErrorCode::not_found, "Insufficient funds");
    sum += output.value;
  }
  return sum;
}

}  // namespace

/// Virtual bytes of an input that spends this output of the wallet, at most.
size_t Wallet::input_size(const Output& spent) const {
  constexpr size_t frame = 44, signature = 73, key = 34;
  const Descriptor& descriptor = owned(spent.script)->source->descriptor;
  if (descriptor.in_wsh || descriptor.function.ends_with("multi") ||
      (descriptor.in_sh && descriptor.function != "wpkh")) {
    const size_t items = descriptor.signatures * signature + (descriptor.keys.size() + 1) * key;
    return frame + (descriptor.in_wsh ? (descriptor.in_sh ? key + 1 : 0) + items / witness_scale : items);
  }
  switch (parse_output(spent.script).type) {
    case OutputType::witness_v1_taproot:
      return 58;
    case OutputType::witness_v0_keyhash:
      return 69;
    case OutputType::scripthash:
      return 92;
    default:
      return 149;
  }
}

/// Confirmed ones first, then large ones first.
std::vector<Wallet::Coin> Wallet::candidates(const Transaction& transaction, const Funding& funding) const {
  std::set<OutPoint> chosen;
  for (const Input& input : transaction.inputs) chosen.insert(input.previous);
  std::vector<Coin> available = funding.adds_inputs ? coins() : std::vector<Coin>{};
  std::erase_if(available, [&](const Coin& each) {
    const Descriptor& descriptor = owned(each.output.script)->source->descriptor;
    const bool is_usable = descriptor.private_keys() > 0 || (!takes_private_keys() && descriptor.is_solvable());
    const uint64_t depth = each.height == 0 ? 0 : chain_.tip().height - each.height + 1;
    return !is_usable || !is_mature(each) || (depth == 0 && !each.is_ours && !funding.takes_unsafe) ||
           depth < funding.depth_min || depth > funding.depth_max || chosen.contains(each.place);
  });
  std::ranges::sort(available, {},
                    [](const Coin& each) { return std::tuple(!each.has_key, each.height == 0, -each.output.value); });
  return available;
}

Result<Bytes> Wallet::change_script(const Funding& funding) {
  if (funding.change_script) return *funding.change_script;
  const auto active =
      funding.change_type || active_import(AddressType::bech32, true) ? std::nullopt : active_import({}, true);
  auto script =
      active ? next_script(*active, "") : new_script(funding.change_type.value_or(AddressType::bech32), true, "");
  if (script || script.error().code != ErrorCode::unavailable) return script;
  return fail(ErrorCode::unavailable, "Transaction needs a change address, but we can't generate it. {}",
              script.error().message);
}

Result<Wallet::Payment> Wallet::fund(Transaction transaction, const Funding& funding) {
  constexpr size_t frame_size = 11;
  std::vector<Output>& outputs = transaction.outputs;
  TRY(const int64_t paid, check_funding(outputs, funding));
  size_t size = frame_size;
  for (const Output& output : outputs) size += output_size(output);
  const auto fee = [&] { return (static_cast<int64_t>(size) * funding.fee_rate + 999) / 1'000; };
  const auto needed = [&] { return paid + (funding.paying_outputs.empty() ? fee() : 0); };
  int64_t sum = 0;
  std::set<OutPoint> seen;
  for (const Input& input : transaction.inputs) {
    const auto found = outputs_.find(input.previous);
    if (found == outputs_.end() || !seen.insert(input.previous).second)
      return fail(ErrorCode::invalid_argument,
                  "Not found pre-selected input {}:{}: inputs must be distinct outputs of this wallet",
                  id_to_text(input.previous.transaction), input.previous.index);
    sum += found->second.output.value;
    size += input_size(found->second.output);
  }
  for (const Coin& each : candidates(transaction, funding)) {
    if (!transaction.inputs.empty() && sum >= needed()) break;
    transaction.inputs.push_back({.previous = each.place, .script = {}, .sequence = funding.sequence, .witness = {}});
    sum += each.output.value;
    size += input_size(each.output);
  }
  if (transaction.inputs.empty() || sum < needed()) return fail(ErrorCode::not_found, "Insufficient funds");
  if (size * witness_scale > standard_weight_max) return fail(ErrorCode::invalid_argument, "Transaction too large");

  Output change{.value = sum - needed(), .script = pay_to_witness(0, Hash160{}.view())};
  bool has_change = change.value >= dust_limit(change);
  if (has_change) {
    TRY(change.script, change_script(funding));
    size += output_size(change);
    change.value = sum - needed();
    has_change = change.value >= dust_limit(change);
    if (!has_change) size -= output_size(change);
  }
  TRY_STATUS(share_fee(outputs, funding.paying_outputs, fee()));
  std::optional<size_t> position;
  if (has_change) {
    position = funding.change_position.value_or(outputs.size());
    outputs.insert(outputs.begin() + static_cast<ptrdiff_t>(*position), std::move(change));
  }
  for (const Output& output : outputs) sum -= output.value;
  return Payment{std::move(transaction), sum, position};
}

Result<Wallet::Payment> Wallet::pay(std::vector<Output> outputs, const Funding& funding) {
  if (!takes_private_keys())
    return fail(ErrorCode::invalid_argument, "Error: Private keys are disabled for this wallet");
  TRY(Payment payment, fund({.inputs = {}, .outputs = std::move(outputs)}, funding));
  std::vector<Output> spent;
  for (const Input& input : payment.transaction.inputs) spent.push_back(outputs_.at(input.previous).output);
  const Spending spending(payment.transaction, std::move(spent));
  for (size_t i = 0; i < payment.transaction.inputs.size(); ++i) {
    if (sign_input(payment.transaction, spending, i, keys_) != ScriptError::ok)
      return fail(ErrorCode::invalid_argument, "Signing transaction failed");
  }
  return payment;
}

}  // namespace asterism::bitcoin
