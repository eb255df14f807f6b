#include "ledger/bitcoin/address.h"
#include "ledger/bitcoin/rpc/forms.h"
#include "ledger/bitcoin/rpc/wallets.h"
#include "ledger/bitcoin/script.h"

namespace asterism::bitcoin::rpc {
namespace {

using boost::json::array;
using boost::json::object;

constexpr uint64_t confirmations_max = 9'999'999;

Outcome<Json> create_wallet(const Call& call) {
  TRY(const std::string name, call.params.text(0));
  TRY(const std::string passphrase, call.params.text_or(3, ""));
  if (!passphrase.empty()) return refuse(Code::wallet, "wallets are not encrypted here: leave the passphrase out");
  const auto created = call.wallets.create(name, call.random);
  if (!created) return refuse(Code::wallet, "{}", created.error().message);
  return object{{"name", name}};
}

Outcome<Json> load_wallet(const Call& call) {
  TRY(const std::string name, call.params.text(0));
  const auto loaded = call.wallets.load(name);
  if (loaded) return object{{"name", name}};
  const bool is_there = loaded.error().code == ErrorCode::already_exists;
  return refuse(is_there ? Code::wallet_loaded : Code::wallet_missing, "{}", loaded.error().message);
}

Outcome<Json> unload_wallet(const Call& call) {
  TRY(const std::string name, call.params.text_or(0, call.wallet_name.value_or("")));
  if (!call.wallets.unload(name))
    return refuse(Code::wallet_missing, "Requested wallet does not exist or is not loaded");
  return object{};
}

Outcome<Json> list_wallets(const Call& call) {
  array names;
  for (const auto& [name, _] : call.wallets.loaded()) names.push_back(Json(name));
  return names;
}

Outcome<Json> list_stored(const Call& call) {
  array wallets;
  for (const std::string& name : call.wallets.stored()) wallets.push_back({{"name", name}});
  return object{{"wallets", std::move(wallets)}};
}

struct Balances {
  int64_t trusted = 0, pending = 0, immature = 0;
};

Balances add_up(const Wallet& wallet) {
  Balances balances;
  for (const Wallet::Coin& each : wallet.coins()) {
    const int64_t value = each.output.value;
    if (!wallet.is_mature(each)) {
      balances.immature += value;
    } else if (each.height > 0 || each.is_ours) {
      balances.trusted += value;
    } else {
      balances.pending += value;
    }
  }
  return balances;
}

Outcome<Json> get_wallet_info(const Call& call) {
  TRY(const Wallet* wallet, call.wallet());
  const Balances balances = add_up(*wallet);
  return object{{"walletname", wallet->name()},
                {"walletversion", 169'900},
                {"format", "sqlite"},
                {"balance", amount(balances.trusted)},
                {"unconfirmed_balance", amount(balances.pending)},
                {"immature_balance", amount(balances.immature)},
                {"txcount", wallet->history().size()},
                {"keypoolsize", 1},
                {"paytxfee", amount(0)},
                {"private_keys_enabled", true},
                {"avoid_reuse", false},
                {"scanning", false},
                {"descriptors", true},
                {"external_signer", false}};
}

Outcome<Json> get_balances(const Call& call) {
  TRY(const Wallet* wallet, call.wallet());
  const Balances balances = add_up(*wallet);
  return object{{"mine", object{{"trusted", amount(balances.trusted)},
                                {"untrusted_pending", amount(balances.pending)},
                                {"immature", amount(balances.immature)}}}};
}

Outcome<Json> get_balance(const Call& call) {
  TRY(const Wallet* wallet, call.wallet());
  TRY(const int64_t depth_min, call.params.number_or(1, 0));
  int64_t balance = 0;
  for (const Wallet::Coin& each : wallet->coins()) {
    const auto depth = static_cast<int64_t>(depth_of(call.chain(), each.height));
    if (wallet->is_mature(each) && (depth > 0 || each.is_ours) && depth >= depth_min) balance += each.output.value;
  }
  return amount(balance);
}

Outcome<Json> get_pending(const Call& call) {
  TRY(const Wallet* wallet, call.wallet());
  return amount(add_up(*wallet).pending);
}

Outcome<Json> make_address(const Call& call, bool is_change) {
  TRY(Wallet * wallet, call.wallet());
  TRY(const std::string label, is_change ? Outcome<std::string>("") : call.params.text_or(0, ""));
  TRY(const std::string type_name, call.params.text_or(is_change ? 0 : 1, "bech32"));
  const auto type = parse_address_type(type_name);
  if (!type) return refuse(Code::address, "Unknown address type '{}'", type_name);
  TRY(const Bytes script, wallet->new_script(*type, is_change, label));
  return Json(*address_of(script));
}
Outcome<Json> new_address(const Call& call) { return make_address(call, false); }
Outcome<Json> new_change_address(const Call& call) { return make_address(call, true); }

Outcome<Json> get_address_info(const Call& call) {
  TRY(const Wallet* wallet, call.wallet());
  TRY(const Bytes script, call.params.script(0));
  const Wallet::Owned* owned = wallet->owned(script);
  const auto program = parse_witness_program(script);
  object json{{"address", *address_of(script)},
              {"scriptPubKey", hex_json(script)},
              {"ismine", owned != nullptr && owned->has_key},
              {"solvable", owned != nullptr && owned->has_key},
              {"iswatchonly", false},
              {"isscript", is_pay_to_script_hash(script)},
              {"iswitness", program.has_value()},
              {"ischange", owned != nullptr && owned->is_change},
              {"labels", owned != nullptr && !owned->is_change ? array{Json(owned->label)} : array{}}};
  if (program) json["witness_version"] = program->version;
  return json;
}

Outcome<Json> list_unspent(const Call& call) {
  TRY(const Wallet* wallet, call.wallet());
  TRY(const int64_t depth_min, call.params.number_or(0, 1));
  TRY(const int64_t depth_max, call.params.number_or(1, confirmations_max));
  std::set<Bytes> wanted;
  if (call.params.find(2) != nullptr) {
    TRY(const array* addresses, call.params.array(2));
    for (const Json& each : *addresses) {
      TRY(Bytes script, Params({each}).script(0));
      wanted.insert(std::move(script));
    }
  }
  array json;
  for (const Wallet::Coin& each : wallet->coins()) {
    const auto depth = static_cast<int64_t>(depth_of(call.chain(), each.height));
    const Bytes& script = each.output.script;
    if (!wallet->is_mature(each) || depth < depth_min || depth > depth_max) continue;
    if (!wanted.empty() && !wanted.contains(script)) continue;
    object output{{"txid", id_json(each.place.transaction)}, {"vout", each.place.index}};
    if (const auto address = address_of(script)) output["address"] = *address;
    output["label"] = wallet->owned(script)->label;
    output["scriptPubKey"] = hex_json(script);
    output["amount"] = amount(each.output.value);
    output["confirmations"] = depth;
    output["spendable"] = output["solvable"] = each.has_key;
    output["desc"] = describe(script);
    output["safe"] = depth > 0 || each.is_ours;
    json.push_back(std::move(output));
  }
  return json;
}

object import_one(Wallet& wallet, const Json& request) {
  const auto failed = [](const RpcError& error) {
    return object{{"success", false},
                  {"error", object{{"code", static_cast<int>(error.code)}, {"message", error.message}}}};
  };
  const auto* members = request.if_object();
  const Json* text = members != nullptr ? members->if_contains("desc") : nullptr;
  if (text == nullptr || !text->is_string()) return failed({Code::parameter, "Descriptor not found."});
  const auto descriptor = parse_descriptor(text->get_string(), true);
  if (!descriptor) return failed({Code::address, descriptor.error().message});
  const Json* label = members->if_contains("label");
  const Status imported =
      wallet.import(*descriptor, label != nullptr && label->is_string() ? std::string(label->get_string()) : "");
  return imported ? object{{"success", true}} : failed(imported.error());
}

Outcome<Json> import_descriptors(const Call& call) {
  TRY(Wallet * wallet, call.wallet());
  TRY(const array* requests, call.params.array(0));
  array results;
  for (const Json& request : *requests) results.push_back(import_one(*wallet, request));
  return results;
}

constexpr Method wallet_method_table[] = {
    {.name = "createwallet",
     .parameters = "wallet_name disable_private_keys? blank? passphrase? avoid_reuse? descriptors? load_on_startup? "
                   "external_signer?",
     .run = create_wallet,
     .changes = true},
    {.name = "getaddressinfo", .parameters = "address", .run = get_address_info},
    {.name = "getbalance", .parameters = "dummy? minconf? include_watchonly? avoid_reuse?", .run = get_balance},
    {.name = "getbalances", .parameters = "", .run = get_balances},
    {.name = "getnewaddress", .parameters = "label? address_type?", .run = new_address, .changes = true},
    {.name = "getrawchangeaddress", .parameters = "address_type?", .run = new_change_address, .changes = true},
    {.name = "getunconfirmedbalance", .parameters = "", .run = get_pending},
    {.name = "getwalletinfo", .parameters = "", .run = get_wallet_info},
    {.name = "importdescriptors", .parameters = "requests", .run = import_descriptors, .changes = true},
    {.name = "listunspent",
     .parameters = "minconf? maxconf? addresses? include_unsafe? query_options?",
     .run = list_unspent},
    {.name = "listwalletdir", .parameters = "", .run = list_stored},
    {.name = "listwallets", .parameters = "", .run = list_wallets},
    {.name = "loadwallet", .parameters = "filename load_on_startup?", .run = load_wallet},
    {.name = "unloadwallet", .parameters = "wallet_name? load_on_startup?", .run = unload_wallet},
};

}  // namespace

uint64_t depth_of(const Blockchain& chain, uint64_t height) {
  return height == 0 || height > chain.tip().height ? 0 : chain.tip().height - height + 1;
}

std::span<const Method> wallet_methods() { return wallet_method_table; }

}  // namespace asterism::bitcoin::rpc
