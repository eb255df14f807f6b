#include "ledger/bitcoin/address.h"
#include "ledger/bitcoin/rpc/forms.h"
#include "ledger/bitcoin/rpc/outputs.h"
#include "ledger/bitcoin/rpc/signing.h"
#include "ledger/bitcoin/rpc/wallets.h"

namespace asterism::bitcoin::rpc {
namespace {

using boost::json::array;
using boost::json::object;

constexpr int64_t listed_by_default = 10;

/// In satoshis per virtual byte, as people type it; the result is for 1,000 of them.
Outcome<int64_t> parse_fee_rate(const Params& params, size_t place) {
  const Json* given = params.find(place);
  if (given == nullptr) return wallet_fee_rate;
  TRY(const int64_t satoshis, parse_amount(*given));  // of a number that is 100,000,000 times too large
  const int64_t rate = satoshis / (coin / 1'000);
  if (rate < relay_fee_rate) return refuse(Code::parameter, "fee_rate is below the minimum of 1 sat/vB");
  return rate;
}

Outcome<Json> pay(const Call& call, std::vector<Output> outputs, int64_t fee_rate, bool outputs_pay, bool is_verbose) {
  TRY(Wallet * wallet, call.wallet());
  for (const Output& output : outputs) {
    if (output.value <= 0 && address_of(output.script)) return refuse(Code::type, "Invalid amount for send");
  }
  auto payment = wallet->pay(std::move(outputs), fee_rate, outputs_pay);
  if (!payment) {
    return refuse(payment.error().code == ErrorCode::not_found ? Code::funds : Code::wallet, "{}",
                  payment.error().message);
  }
  const auto sent = call.chain().accept(std::move(payment->transaction));
  if (!sent) return refuse(Code::wallet, "{}", sent.error().message);
  if (!is_verbose) return id_json(*sent);
  return object{{"txid", id_json(*sent)}, {"fee_reason", "Fallback fee"}};
}

Outcome<Json> send_to_address(const Call& call) {
  TRY(Bytes script, call.params.script(0));
  const Json* given = call.params.find(1);
  if (given == nullptr) return refuse(Code::type, "Invalid amount");
  TRY(const int64_t value, parse_amount(*given));
  TRY(const bool outputs_pay, call.params.flag_or(4, false));
  TRY(const int64_t fee_rate, parse_fee_rate(call.params, 9));
  TRY(const bool is_verbose, call.params.flag_or(10, false));
  return pay(call, {{value, std::move(script)}}, fee_rate, outputs_pay, is_verbose);
}

Outcome<Json> send_many(const Call& call) {
  const Json* amounts = call.params.find(1);
  if (amounts == nullptr) return refuse(Code::type, "amounts are missing");
  TRY(std::vector<Output> outputs, parse_outputs(*amounts));
  if (outputs.empty()) return refuse(Code::wallet, "Transaction must have at least one recipient");
  TRY(const int64_t fee_rate, parse_fee_rate(call.params, 8));
  TRY(const bool is_verbose, call.params.flag_or(9, false));
  return pay(call, std::move(outputs), fee_rate, false, is_verbose);
}

Outcome<Json> sign_with_wallet(const Call& call) {
  TRY(const Wallet* wallet, call.wallet());
  TRY(Transaction transaction, call.params.transaction(0));
  TRY(const std::string hash_type, call.params.text_or(2, "ALL"));
  return sign_transaction(call, std::move(transaction), wallet->keys(), call.params.find(1), hash_type);
}

int64_t fee_of(const Wallet::Event& event) {
  int64_t fee = event.spent;
  for (const Output& output : event.transaction.outputs) fee -= output.value;
  return fee;
}

/// A payment's effect on the wallet: entries for its outputs, without the change.
array entries(const Call& call, const Wallet& wallet, const Wallet::Event& event) {
  array json;
  const bool is_sent = event.spent > 0;
  for (uint32_t i = 0; i < event.transaction.outputs.size(); ++i) {
    const Output& output = event.transaction.outputs[i];
    const Wallet::Owned* owned = wallet.owned(output.script);
    if (owned != nullptr && owned->is_change && is_sent) continue;
    object entry;
    if (const auto address = address_of(output.script)) entry["address"] = *address;
    entry["vout"] = i;
    if (is_sent) {
      object sent = entry;
      sent["category"] = "send";
      sent["amount"] = amount(-output.value);
      sent["fee"] = amount(-fee_of(event));
      json.push_back(std::move(sent));
    }
    if (owned == nullptr) continue;
    const bool is_young = event.height + coinbase_maturity > call.chain().tip().height;
    entry["category"] = !event.transaction.is_coinbase() ? "receive" : is_young ? "immature" : "generate";
    entry["amount"] = amount(output.value);
    entry["label"] = owned->label;
    json.push_back(std::move(entry));
  }
  return json;
}

void add_event_place(object& json, const Call& call, const Wallet::Event& event) {
  json["confirmations"] = depth_of(call.chain(), event.height);
  if (event.transaction.is_coinbase()) json["generated"] = true;
  if (const BlockNode* node = event.height > 0 ? call.chain().tree().at(event.height) : nullptr) {
    json["blockhash"] = id_json(node->id);
    json["blockheight"] = node->height;
    json["blocktime"] = node->block.header.time_s;
  } else {
    json["trusted"] = event.spent > 0;
  }
  json["txid"] = id_json(txid(event.transaction));
  json["time"] = json["timereceived"] = event.time_s;
}

Outcome<Json> list_transactions(const Call& call) {
  TRY(const Wallet* wallet, call.wallet());
  TRY(const std::string label, call.params.text_or(0, "*"));
  TRY(const int64_t count, call.params.number_or(1, listed_by_default));
  TRY(const int64_t skipped, call.params.number_or(2, 0));
  if (count < 0 || skipped < 0) return refuse(Code::parameter, "Negative count or from");
  const auto history = wallet->history();
  array latest_first;
  const auto wanted = static_cast<size_t>(std::min<int64_t>(count, 1'000'000) + std::min<int64_t>(skipped, 1'000'000));
  for (size_t i = history.size(); i-- > 0 && latest_first.size() < wanted;) {
    array some = entries(call, *wallet, *history[i]);
    for (size_t j = some.size(); j-- > 0;) {
      object& entry = some[j].get_object();
      if (label != "*" && (!entry.contains("label") || entry["label"] != Json(label))) continue;
      add_event_place(entry, call, *history[i]);
      latest_first.push_back(std::move(some[j]));
    }
  }
  array json;
  for (size_t i = std::min(latest_first.size(), wanted); i-- > static_cast<size_t>(skipped);) {
    json.push_back(std::move(latest_first[i]));
  }
  return json;
}

Outcome<Json> get_wallet_transaction(const Call& call) {
  TRY(const Wallet* wallet, call.wallet());
  TRY(const Hash id, call.params.id(0));
  const Wallet::Event* event = wallet->find(id);
  if (event == nullptr) return refuse(Code::address, "Invalid or non-wallet transaction id");
  int64_t received = 0;
  for (const Output& output : event->transaction.outputs) {
    if (wallet->owned(output.script) != nullptr) received += output.value;
  }
  const int64_t fee = event->spent > 0 ? fee_of(*event) : 0;
  object json{{"amount", amount(received - event->spent + fee)}};
  if (event->spent > 0) json["fee"] = amount(-fee);
  add_event_place(json, call, *event);
  json["details"] = entries(call, *wallet, *event);
  json["hex"] = hex_json(encode_transaction(event->transaction));
  return json;
}

Outcome<Json> get_received(const Call& call) {
  TRY(const Wallet* wallet, call.wallet());
  TRY(const Bytes script, call.params.script(0));
  TRY(const int64_t depth_min, call.params.number_or(1, 1));
  if (wallet->owned(script) == nullptr) return refuse(Code::wallet, "Address not found in wallet");
  int64_t received = 0;
  for (const Wallet::Event* event : wallet->history()) {
    if (static_cast<int64_t>(depth_of(call.chain(), event->height)) < depth_min) continue;
    for (const Output& output : event->transaction.outputs) received += output.script == script ? output.value : 0;
  }
  return amount(received);
}

constexpr Method payment_method_table[] = {
    {.name = "getreceivedbyaddress", .parameters = "address minconf?", .run = get_received},
    {.name = "gettransaction", .parameters = "txid include_watchonly? verbose?", .run = get_wallet_transaction},
    {.name = "listtransactions", .parameters = "label? count? skip? include_watchonly?", .run = list_transactions},
    {.name = "sendmany",
     .parameters = "dummy amounts minconf? comment? subtractfeefrom? replaceable? conf_target? estimate_mode? "
                   "fee_rate? verbose?",
     .run = send_many,
     .changes = true},
    {.name = "sendtoaddress",
     .parameters = "address amount comment? comment_to? subtractfeefromamount? replaceable? conf_target? "
                   "estimate_mode? avoid_reuse? fee_rate? verbose?",
     .run = send_to_address,
     .changes = true},
    {.name = "signrawtransactionwithwallet", .parameters = "hexstring prevtxs? sighashtype?", .run = sign_with_wallet},
};

}  // namespace

std::span<const Method> payment_methods() { return payment_method_table; }

}  // namespace asterism::bitcoin::rpc
