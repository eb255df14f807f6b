#include "services/ledgers/bitcoin/address.h"
#include "services/ledgers/bitcoin/rpc/forms.h"
#include "services/ledgers/bitcoin/rpc/outputs.h"
#include "services/ledgers/bitcoin/rpc/signing.h"
#include "services/ledgers/bitcoin/rpc/wallets.h"

namespace asterism::bitcoin::rpc {
namespace {

using boost::json::array;
using boost::json::object;

constexpr int64_t wallet_fee_rate_max = coin;  // per 1,000 virtual bytes

/// In satoshis per virtual byte, as people type it; the result is for 1,000 of them.
Outcome<int64_t> parse_fee_rate(const Wallet& wallet, const Json* given) {
  if (given == nullptr) return wallet.chosen_fee_rate != 0 ? wallet.chosen_fee_rate : wallet_fee_rate;
  TRY(const int64_t satoshis, parse_amount(*given));  // of a number that is 100,000,000 times too large
  return satoshis / (coin / 1'000);
}

std::unexpected<RpcError> wallet_error(const Error& error, Code lacks_funds) {
  return refuse(error.code == ErrorCode::not_found ? lacks_funds : Code::wallet, "{}", error.message);
}

Outcome<bool> check_fee_rate(int64_t rate) {
  if (rate < relay_fee_rate) return refuse(Code::parameter, "fee_rate is below the minimum of 1 sat/vB");
  if (rate > wallet_fee_rate_max) return refuse(Code::parameter, "fee_rate is above the maximum of 100000 sat/vB");
  return true;
}

/// Both methods that send have `replaceable` at the same place, and `verbose` after `fee_rate`.
Outcome<Json> pay(const Call& call, std::vector<Output> outputs, std::set<size_t> paying, const Wallet::Note& note,
                  size_t fee_rate_place) {
  TRY(Wallet * wallet, call.wallet());
  for (const Output& output : outputs) {
    if (output.value <= 0 && address_of(output.script)) return refuse(Code::type, "Invalid amount for send");
  }
  Wallet::Funding funding{.paying_outputs = std::move(paying)};
  TRY(const bool is_replaceable, call.params.flag_or(5, true));
  if (!is_replaceable) funding.sequence = sequence_final - 1;
  TRY(funding.fee_rate, parse_fee_rate(*wallet, call.params.find(fee_rate_place)));
  TRY(std::ignore, check_fee_rate(funding.fee_rate));
  TRY(const bool is_verbose, call.params.flag_or(fee_rate_place + 1, false));
  auto payment = wallet->pay(std::move(outputs), funding);
  if (!payment) return wallet_error(payment.error(), Code::funds);
  const auto sent = call.chain().accept(std::move(payment->transaction));
  if (!sent) return refuse(Code::wallet, "{}", sent.error().message);
  TRY_STATUS(wallet->set_note(*sent, note));
  if (!is_verbose) return id_json(*sent);
  return object{{"txid", id_json(*sent)},
                {"fee_reason", wallet->chosen_fee_rate != 0 ? "PayTxFee set" : "Fallback fee"}};
}

Outcome<Json> send_to_address(const Call& call) {
  TRY(Bytes script, call.params.script(0));
  const Json* given = call.params.find(1);
  if (given == nullptr) return refuse(Code::type, "Invalid amount");
  TRY(const int64_t value, parse_amount(*given));
  Wallet::Note note;
  TRY(note.comment, call.params.text_or(2, ""));
  TRY(note.to, call.params.text_or(3, ""));
  TRY(const bool outputs_pay, call.params.flag_or(4, false));
  TRY(std::ignore, call.params.unset(8, "avoid_reuse"));
  return pay(call, {{value, std::move(script)}}, outputs_pay ? std::set<size_t>{0} : std::set<size_t>{}, note, 9);
}

Outcome<Json> send_many(const Call& call) {
  const Json* amounts = call.params.find(1);
  if (amounts == nullptr) return refuse(Code::type, "amounts are missing");
  TRY(std::vector<Output> outputs, parse_outputs(*amounts));
  Wallet::Note note;
  TRY(note.comment, call.params.text_or(3, ""));
  std::set<size_t> paying;
  if (call.params.find(4) != nullptr) {
    TRY(const array* addresses, call.params.array(4));
    for (const Json& each : *addresses) {
      TRY(const Bytes script, Params(array{each}).script(0));
      const auto found = std::ranges::find(outputs, script, &Output::script);
      if (found == outputs.end()) return refuse(Code::parameter, "subtractfeefrom names an address that is not paid");
      paying.insert(static_cast<size_t>(found - outputs.begin()));
    }
  }
  return pay(call, std::move(outputs), std::move(paying), note, 8);
}

/// Some options have two spellings.
const Json* either(const Options& options, std::string_view one, std::string_view other) {
  return options.find(one) != nullptr ? options.find(one) : options.find(other);
}

Outcome<bool> parse_change(const Options& options, Wallet::Funding& funding) {
  if (const Json* address = either(options, "changeAddress", "change_address")) {
    TRY(funding.change_script, Params(array{*address}).script(0));
  }
  if (const Json* position = either(options, "changePosition", "change_position")) {
    if (!position->is_int64() || position->get_int64() < 0)
      return refuse(Code::parameter, "changePosition out of bounds");
    funding.change_position = position->get_int64();
  }
  TRY(const std::string type, options.text_or("change_type", ""));
  funding.change_type = parse_address_type(type);
  if (!type.empty() && !funding.change_type) return refuse(Code::address, "Unknown change type '{}'", type);
  if (funding.change_type && funding.change_script)
    return refuse(Code::parameter, "Cannot specify both change address and address type options");
  return true;
}

Outcome<Wallet::Funding> parse_funding(const Wallet& wallet, const Json* json, bool adds_inputs) {
  // There are no estimates of fees, so conf_target and estimate_mode lead to the fallback fee.
  TRY(const Options options, Options::parse(json, {"add_inputs",
                                                   "include_unsafe",
                                                   "minconf",
                                                   "maxconf",
                                                   "changeAddress",
                                                   "change_address",
                                                   "changePosition",
                                                   "change_position",
                                                   "change_type",
                                                   "includeWatching",
                                                   "include_watching",
                                                   "lockUnspents",
                                                   "lock_unspents",
                                                   "fee_rate",
                                                   "feeRate",
                                                   "subtractFeeFromOutputs",
                                                   "subtract_fee_from_outputs",
                                                   "replaceable",
                                                   "conf_target",
                                                   "estimate_mode"}));
  Wallet::Funding funding;
  TRY(std::ignore, parse_change(options, funding));
  TRY(funding.adds_inputs, options.flag_or("add_inputs", adds_inputs));
  TRY(funding.takes_unsafe, options.flag_or("include_unsafe", false));
  TRY(const int64_t depth_min, options.number_or("minconf", 0));
  TRY(const int64_t depth_max, options.number_or("maxconf", INT64_MAX));
  if (depth_min < 0 || depth_max < depth_min) return refuse(Code::parameter, "minconf is negative, or above maxconf");
  funding.depth_min = static_cast<uint64_t>(depth_min);
  funding.depth_max = static_cast<uint64_t>(depth_max);
  TRY(const bool is_replaceable, options.flag_or("replaceable", true));
  if (!is_replaceable) funding.sequence = sequence_final - 1;
  if (const Json* locks = either(options, "lockUnspents", "lock_unspents"); locks != nullptr && *locks != false)
    return refuse(Code::parameter, "lockUnspents is not supported");
  const Json* per_kilobyte = options.find("feeRate");
  if (per_kilobyte != nullptr && options.find("fee_rate") != nullptr)
    return refuse(Code::parameter, "Cannot specify both fee_rate (sat/vB) and feeRate (BTC/kvB)");
  TRY(funding.fee_rate,
      per_kilobyte != nullptr ? parse_amount(*per_kilobyte) : parse_fee_rate(wallet, options.find("fee_rate")));
  TRY(std::ignore, check_fee_rate(funding.fee_rate));
  const Json* paying = either(options, "subtractFeeFromOutputs", "subtract_fee_from_outputs");
  if (paying == nullptr) return funding;
  if (!paying->is_array()) return refuse(Code::type, "subtractFeeFromOutputs must be an array");
  for (const Json& each : paying->get_array()) {
    if (!each.is_int64() || each.get_int64() < 0)
      return refuse(Code::parameter, "Invalid parameter, negative position");
    funding.paying_outputs.insert(static_cast<size_t>(each.get_int64()));
  }
  return funding;
}

Outcome<Json> fund_raw(const Call& call) {
  TRY(const auto form, call.params.form(2));
  TRY(Transaction transaction, call.params.transaction(0, form));
  const Json* options = call.params.find(1);
  if (options != nullptr && options->is_bool()) options = nullptr;  // the old form of includeWatching
  TRY(const Wallet::Payment payment, fund(call, std::move(transaction), options, true));
  object json = funding_json(payment);
  json["hex"] = hex_json(encode_transaction(payment.transaction));
  return json;
}

Outcome<Json> sign_with_wallet(const Call& call) {
  TRY(const Wallet* wallet, call.wallet());
  TRY(Transaction transaction, call.params.transaction(0));
  TRY(const std::string hash_type, call.params.text_or(2, "ALL"));
  return sign_transaction(call, std::move(transaction), wallet->keys(), call.params.find(1), hash_type);
}

Outcome<Json> set_fee_rate(const Call& call) {
  TRY(Wallet * wallet, call.wallet());
  const Json* given = call.params.find(0);
  if (given == nullptr) return refuse(Code::type, "Invalid amount");
  TRY(const int64_t rate, parse_amount(*given));
  if (rate != 0 && rate < relay_fee_rate)
    return refuse(Code::parameter, "txfee cannot be less than min relay tx fee (0.00001000 BTC/kvB)");
  if (rate > wallet_fee_rate_max)
    return refuse(Code::parameter, "txfee cannot be more than wallet max tx fee (1.00000000 BTC/kvB)");
  wallet->chosen_fee_rate = rate;
  return true;
}

constexpr Method payment_method_table[] = {
    {.name = "fundrawtransaction", .parameters = "hexstring options? iswitness?", .run = fund_raw, .changes = true},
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
    {.name = "settxfee", .parameters = "amount", .run = set_fee_rate},
    {.name = "signrawtransactionwithwallet", .parameters = "hexstring prevtxs? sighashtype?", .run = sign_with_wallet},
};

}  // namespace

Outcome<Wallet::Payment> fund(const Call& call, Transaction transaction, const Json* options, bool adds_inputs) {
  TRY(Wallet * wallet, call.wallet());
  TRY(const Wallet::Funding funding, parse_funding(*wallet, options, adds_inputs));
  auto payment = wallet->fund(std::move(transaction), funding);
  if (!payment) return wallet_error(payment.error(), Code::wallet);
  return std::move(*payment);
}

object funding_json(const Wallet::Payment& payment) {
  return {{"fee", amount(payment.fee)},
          {"changepos", payment.change_position ? static_cast<int64_t>(*payment.change_position) : -1}};
}

std::span<const Method> payment_methods() { return payment_method_table; }

}  // namespace asterism::bitcoin::rpc
