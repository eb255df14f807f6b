#include "services/ledgers/bitcoin/address.h"
#include "services/ledgers/bitcoin/rpc/forms.h"
#include "services/ledgers/bitcoin/rpc/wallets.h"
#include "services/ledgers/bitcoin/script.h"

namespace asterism::bitcoin::rpc {
namespace {

using boost::json::array;
using boost::json::object;

constexpr uint64_t confirmations_max = 9'999'999;

Outcome<Json> create_wallet(const Call& call) {
  TRY(const std::string name, call.params.text(0));
  TRY(const std::string passphrase, call.params.text_or(3, ""));
  if (!passphrase.empty()) return refuse(Code::wallet, "wallets are not encrypted here: leave the passphrase out");
  TRY(const bool has_no_keys, call.params.flag_or(1, false));
  TRY(const bool is_blank, call.params.flag_or(2, false));
  TRY(std::ignore, call.params.unset(4, "avoid_reuse"));
  TRY(const bool has_descriptors, call.params.flag_or(5, true));
  if (!has_descriptors) return refuse(Code::wallet, "legacy wallets are not supported: set descriptors to true");
  TRY(std::ignore, call.params.unset(7, "external_signer"));
  using enum Wallet::Keys;
  const auto created = call.wallets.create(name, call.random, has_no_keys ? none : is_blank ? imported : own);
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
                {"paytxfee", amount(wallet->chosen_fee_rate)},
                {"private_keys_enabled", wallet->takes_private_keys()},
                {"blank", wallet->is_blank()},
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
  TRY(std::ignore, call.params.unset(3, "avoid_reuse"));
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
  const auto script = wallet->new_script(*type, is_change, label);
  if (!script) return refuse(Code::wallet, "{}", script.error().message);
  return Json(*address_of(*script));
}
Outcome<Json> new_address(const Call& call) { return make_address(call, false); }
Outcome<Json> new_change_address(const Call& call) { return make_address(call, true); }

object coin_json(const Wallet& wallet, const Wallet::Coin& unspent, int64_t depth) {
  const Bytes& script = unspent.output.script;
  const Wallet::Owned& owned = *wallet.owned(script);
  const Expansion expansion = owned.expansion();
  object json{{"txid", id_json(unspent.place.transaction)}, {"vout", unspent.place.index}};
  if (const auto address = address_of(script)) json["address"] = *address;
  json["label"] = owned.label;
  if (is_pay_to_script_hash(script) && !expansion.redeem_script.empty())
    json["redeemScript"] = hex_json(expansion.redeem_script);
  if (!expansion.witness_script.empty()) json["witnessScript"] = hex_json(expansion.witness_script);
  json["scriptPubKey"] = hex_json(script);
  json["amount"] = amount(unspent.output.value);
  json["confirmations"] = depth;
  json["spendable"] = unspent.has_key;
  json["solvable"] = owned.source->descriptor.is_solvable();
  json["desc"] = expansion.scripts.size() == 1 ? with_checksum(expansion.text) : describe(script);
  json["safe"] = depth > 0 || unspent.is_ours;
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
  TRY(const bool with_unsafe, call.params.flag_or(3, true));
  TRY(const Options query, Options::parse(call.params.find(4), {"minimumAmount", "maximumAmount", "maximumCount",
                                                                "minimumSumAmount", "include_immature_coinbase"}));
  const auto amount_or = [&](const char* name, int64_t otherwise) {
    return query.find(name) != nullptr ? parse_amount(*query.find(name)) : Outcome<int64_t>(otherwise);
  };
  TRY(const int64_t least, amount_or("minimumAmount", 0));
  TRY(const int64_t most, amount_or("maximumAmount", value_max));
  TRY(int64_t missing, amount_or("minimumSumAmount", value_max));
  TRY(const int64_t count_max, query.number_or("maximumCount", 0));
  TRY(const bool with_immature, query.flag_or("include_immature_coinbase", false));
  array json;
  for (const Wallet::Coin& each : wallet->coins()) {
    const auto depth = static_cast<int64_t>(depth_of(call.chain(), each.height));
    if (!(with_immature || wallet->is_mature(each)) || depth < depth_min || depth > depth_max) continue;
    if (!wanted.empty() && !wanted.contains(each.output.script)) continue;
    if (each.output.value < least || each.output.value > most || (depth == 0 && !each.is_ours && !with_unsafe))
      continue;
    json.push_back(coin_json(*wallet, each, depth));
    missing -= each.output.value;
    if (missing <= 0 || std::ssize(json) == count_max) break;
  }
  return json;
}

/// Reads all blocks that can concern the wallet, whichever range is named.
Task<Outcome<Json>> rescan(const Call& call) {
  CO_TRY(Wallet * wallet, call.wallet());
  const auto tip = static_cast<int64_t>(call.chain().tip().height);
  CO_TRY(const int64_t start, call.params.number_or(0, 0));
  CO_TRY(const int64_t stop, call.params.number_or(1, tip));
  if (start < 0 || start > tip) co_return refuse(Code::parameter, "Invalid start_height");
  if (stop < 0 || stop > tip) co_return refuse(Code::parameter, "Invalid stop_height");
  if (stop < start) co_return refuse(Code::parameter, "stop_height must be greater than start_height");
  // Another copy of the wallet may have given out keys.
  CO_TRY_STATUS(wallet->look_ahead(0));
  wallet->forget_history();
  CO_TRY_STATUS(co_await follow_chain(call));
  co_return Json(object{{"start_height", start}, {"stop_height", stop}});
}

constexpr Method wallet_method_table[] = {
    {.name = "createwallet",
     .parameters = "wallet_name disable_private_keys? blank? passphrase? avoid_reuse? descriptors? load_on_startup? "
                   "external_signer?",
     .run = create_wallet,
     .changes = true},
    {.name = "getbalance", .parameters = "dummy? minconf? include_watchonly? avoid_reuse?", .run = get_balance},
    {.name = "getbalances", .parameters = "", .run = get_balances},
    {.name = "getnewaddress", .parameters = "label? address_type?", .run = new_address, .changes = true},
    {.name = "getrawchangeaddress", .parameters = "address_type?", .run = new_change_address, .changes = true},
    {.name = "getunconfirmedbalance", .parameters = "", .run = get_pending},
    {.name = "getwalletinfo", .parameters = "", .run = get_wallet_info},
    {.name = "listunspent",
     .parameters = "minconf? maxconf? addresses? include_unsafe? query_options?",
     .run = list_unspent},
    {.name = "listwalletdir", .parameters = "", .run = list_stored},
    {.name = "listwallets", .parameters = "", .run = list_wallets},
    {.name = "loadwallet", .parameters = "filename load_on_startup?", .run = load_wallet},
    {.name = "rescanblockchain", .parameters = "start_height? stop_height?", .run_long = rescan, .changes = true},
    {.name = "unloadwallet", .parameters = "wallet_name? load_on_startup?", .run = unload_wallet},
};

}  // namespace

uint64_t depth_of(const Blockchain& chain, uint64_t height) {
  return height == 0 || height > chain.tip().height ? 0 : chain.tip().height - height + 1;
}

std::span<const Method> wallet_methods() { return wallet_method_table; }

}  // namespace asterism::bitcoin::rpc
