// A wallet's labels, and what its addresses have received.
#include "services/ledgers/bitcoin/address.h"
#include "services/ledgers/bitcoin/rpc/wallets.h"

namespace asterism::bitcoin::rpc {
namespace {

using boost::json::array;
using boost::json::object;

struct Received {
  int64_t satoshis = 0;
  std::optional<uint64_t> depth{};  // of the latest payment
  std::vector<Hash> transactions{};

  void add(int64_t more, uint64_t at_depth) {
    satoshis += more;
    depth = std::min(depth.value_or(at_depth), at_depth);
  }
};

/// By script. The parameters `minconf` and `include_immature_coinbase` have these places.
Outcome<std::map<Bytes, Received>> tally_received(const Call& call, const Wallet& wallet, size_t depth_place,
                                                  size_t immature_place) {
  TRY(const int64_t depth_min, call.params.number_or(depth_place, 1));
  TRY(const bool with_immature, call.params.flag_or(immature_place, false));
  std::map<Bytes, Received> all;
  for (const Wallet::Event* event : wallet.history()) {
    const uint64_t depth = depth_of(call.chain(), event->height);
    const bool is_immature = event->transaction.is_coinbase() && depth <= coinbase_maturity;
    if (static_cast<int64_t>(depth) < depth_min || (is_immature && !with_immature)) continue;
    const Hash id = txid(event->transaction);
    for (const Output& output : event->transaction.outputs) {
      if (wallet.owned(output.script) == nullptr) continue;
      all[output.script].add(output.value, depth);
      all[output.script].transactions.push_back(id);
    }
  }
  return all;
}

Outcome<std::string> label_at(const Call& call, size_t place) {
  TRY(std::string label, call.params.text(place));
  if (label == "*") return refuse(Code::label, "Invalid label name");
  return label;
}

const char* purpose_of(const Wallet& wallet, BytesView script) { return wallet.owned(script) ? "receive" : "send"; }

Outcome<Json> set_label(const Call& call) {
  TRY(Wallet * wallet, call.wallet());
  TRY(const Bytes script, call.params.script(0));
  TRY(const std::string label, label_at(call, 1));
  TRY_STATUS(wallet->set_label(script, label));
  return nullptr;
}

Outcome<Json> list_labels(const Call& call) {
  TRY(const Wallet* wallet, call.wallet());
  TRY(const std::string purpose, call.params.text_or(0, ""));
  if (!purpose.empty() && purpose != "receive" && purpose != "send")
    return refuse(Code::parameter, "Invalid 'purpose' argument, must be 'send' or 'receive'");
  std::set<std::string> labels;
  for (const auto& [script, label] : wallet->address_book())
    if (purpose.empty() || purpose == purpose_of(*wallet, script)) labels.insert(label);
  return array(labels.begin(), labels.end());
}

Outcome<Json> get_labelled_addresses(const Call& call) {
  TRY(const Wallet* wallet, call.wallet());
  TRY(const std::string wanted, label_at(call, 0));
  object json;
  for (const auto& [script, label] : wallet->address_book())
    if (const auto address = label == wanted ? address_of(script) : std::nullopt)
      json[*address] = object{{"purpose", purpose_of(*wallet, script)}};
  if (json.empty()) return refuse(Code::label, "No addresses with label {}", wanted);
  return json;
}

Outcome<Json> get_received_by_label(const Call& call) {
  TRY(const Wallet* wallet, call.wallet());
  TRY(const std::string wanted, label_at(call, 0));
  TRY(auto received, tally_received(call, *wallet, 1, 2));
  std::optional<int64_t> satoshis;
  for (const auto& [script, label] : wallet->address_book())
    if (label == wanted) satoshis = satoshis.value_or(0) + received[script].satoshis;
  if (!satoshis) return refuse(Code::wallet, "Label not found in wallet");
  return amount(*satoshis);
}

Outcome<Json> list_received_by_address(const Call& call) {
  TRY(const Wallet* wallet, call.wallet());
  TRY(auto received, tally_received(call, *wallet, 0, 4));
  TRY(const bool with_empty, call.params.flag_or(1, false));
  TRY(const std::string filter, call.params.text_or(3, ""));
  const auto only = filter.empty() ? Outcome<Bytes>() : call.params.script(3);
  if (!only) return refuse(Code::wallet, "address_filter parameter was invalid");
  array json;
  for (const auto& [script, label] : wallet->address_book()) {
    const Received& own = received[script];
    const auto address = address_of(script);
    if (!address || !wallet->owned(script) || (!filter.empty() && script != *only)) continue;
    if (!own.depth && !with_empty) continue;
    array ids;
    for (const Hash& id : own.transactions) ids.push_back(id_json(id));
    json.push_back({{"address", *address},
                    {"amount", amount(own.satoshis)},
                    {"confirmations", own.depth.value_or(0)},
                    {"label", label},
                    {"txids", std::move(ids)}});
  }
  return json;
}

Outcome<Json> list_received_by_label(const Call& call) {
  TRY(const Wallet* wallet, call.wallet());
  TRY(auto received, tally_received(call, *wallet, 0, 3));
  TRY(const bool with_empty, call.params.flag_or(1, false));
  std::map<std::string, Received> labels;
  for (const auto& [script, label] : wallet->address_book()) {
    const Received& own = received[script];
    if (own.depth) labels[label].add(own.satoshis, *own.depth);
    if (with_empty && wallet->owned(script)) labels.try_emplace(label);
  }
  array json;
  for (const auto& [label, sum] : labels)
    json.push_back({{"amount", amount(sum.satoshis)}, {"confirmations", sum.depth.value_or(0)}, {"label", label}});
  return json;
}

constexpr Method label_method_table[] = {
    {.name = "getaddressesbylabel", .parameters = "label", .run = get_labelled_addresses},
    {.name = "getreceivedbylabel",
     .parameters = "label minconf? include_immature_coinbase?",
     .run = get_received_by_label},
    {.name = "listlabels", .parameters = "purpose?", .run = list_labels},
    {.name = "listreceivedbyaddress",
     .parameters = "minconf? include_empty? include_watchonly? address_filter? include_immature_coinbase?",
     .run = list_received_by_address},
    {.name = "listreceivedbylabel",
     .parameters = "minconf? include_empty? include_watchonly? include_immature_coinbase?",
     .run = list_received_by_label},
    {.name = "setlabel", .parameters = "address label", .run = set_label, .changes = true},
};

}  // namespace

std::span<const Method> label_methods() { return label_method_table; }

}  // namespace asterism::bitcoin::rpc
