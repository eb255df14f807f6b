#include <ranges>

#include "services/ledgers/bitcoin/rpc/server.h"
#include "services/ledgers/bitcoin/rpc/wallets.h"

namespace asterism::bitcoin::rpc {
namespace {

using boost::json::array;

constexpr size_t blocks_at_once = 500;  // that a wallet reads before others have their turn

struct Parameter {
  std::string_view names;  // with | between them
  bool is_needed = true;

  bool is(std::string_view name) const {
    return std::ranges::any_of(std::views::split(names, '|'),
                               [&](auto part) { return std::string_view(part) == name; });
  }
};

std::vector<Parameter> parameters_of(const Method& method) {
  std::vector<Parameter> parameters;
  for (const auto part : std::views::split(method.parameters, ' ')) {
    std::string_view text(part);
    if (text.empty()) continue;
    const bool is_needed = !text.ends_with('?');
    if (!is_needed) text.remove_suffix(1);
    parameters.push_back({text, is_needed});
  }
  return parameters;
}

std::string usage(const Method& method) {
  std::string text(method.name);
  for (const Parameter& parameter : parameters_of(method)) {
    const std::string_view name = parameter.names.substr(0, parameter.names.find('|'));
    text += fmt::format(fmt::runtime(parameter.is_needed ? " {}" : " ( {} )"), name);
  }
  return text;
}

/// By place; "args" of an object are the first ones.
Outcome<array> arrange(Json params, const std::vector<Parameter>& parameters) {
  if (params.is_null()) return array{};
  if (auto* values = params.if_array()) return std::move(*values);
  auto* members = params.if_object();
  if (members == nullptr) return refuse(Code::request, "Params must be an array or object");
  array values(params.storage());
  if (Json* first = members->if_contains("args"); first != nullptr && first->is_array())
    values = std::move(first->get_array());
  for (auto& member : *members) {
    if (member.key() == "args") continue;
    const auto found = std::ranges::find_if(parameters, [&](const Parameter& each) { return each.is(member.key()); });
    if (found == parameters.end()) {
      return refuse(Code::parameter, "Unknown named parameter {}", std::string_view(member.key()));
    }
    const auto place = static_cast<size_t>(found - parameters.begin());
    if (values.size() <= place) values.resize(place + 1);
    values[place] = std::move(member.value());
  }
  return values;
}

Task<Outcome<Json>> run_durably(const Method& method, const Call& call) {
  auto outcome = method.run != nullptr ? method.run(call) : co_await method.run_long(call);
  if (method.changes) CO_TRY_STATUS(co_await call.node.durable());
  co_return outcome;
}

/// None if the method lists wallets, or is going to fail for want of one.
std::optional<std::string> wallet_used_by(const Method& method, const Call& call) {
  if (method.name == "listwallets" || method.name == "listwalletdir") return std::nullopt;
  if (method.name == "createwallet" || method.name == "loadwallet" || method.name == "unloadwallet")
    return call.params.text_or(0, call.wallet_name.value_or("")).value_or("");
  if (call.wallet_name) return call.wallet_name;
  const Outcome<Wallet*> only = call.wallet();
  return only ? std::optional((*only)->name()) : std::nullopt;
}

Permission permission_for(const Method& method) {
  const bool reads = method.name.starts_with("get") || method.name.starts_with("list");
  // The descriptors may have the private keys.
  return reads && !method.changes && method.name != "listdescriptors" ? Permission::read : Permission::write;
}

Task<Outcome<Json>> run_on_wallet(const Method& method, Call& call, const ledgers::Caller& caller) {
  constexpr std::string_view audited[] = {"createwallet", "loadwallet", "unloadwallet", "importdescriptors",
                                          "listdescriptors"};
  const std::optional<std::string> wallet = wallet_used_by(method, call);
  if (!wallet) co_return co_await run_durably(method, call);
  // Another wallet may be the only one after a wait.
  call.wallet_name = wallet;
  const Status allowed = caller.check_wallet(permission_for(method), *wallet);
  if (!allowed) co_return refuse(Code::wallet, "{}", caller.audit(method.name, *wallet).end(allowed).error().message);
  CO_TRY_STATUS(co_await follow_chain(call));
  if (std::ranges::count(audited, method.name) == 0) co_return co_await run_durably(method, call);
  AuditedAct act = caller.audit(method.name, *wallet);
  Outcome<Json> outcome = co_await run_durably(method, call);
  (void)act.end(outcome ? Status() : fail(ErrorCode::invalid_argument, "{}", outcome.error().message));
  co_return outcome;
}

}  // namespace

Task<Status> follow_chain(const Call& call) {
  // The wallet may be unloaded between two turns.
  while (const auto wallet = call.wallet()) {
    CO_TRY(const bool is_up_to_date, (*wallet)->follow(blocks_at_once));
    if (is_up_to_date) break;
    co_await long_turn();
  }
  co_return Status();
}

Methods::Methods() {
  for (const auto& group : {chain_methods(), pool_methods(), transaction_methods(), mining_methods(), network_methods(),
                            key_methods(), psbt_methods(), statistics_methods(), proof_methods()}) {
    for (const Method& method : group) known_[method.name] = {&method, false};
  }
  for (const auto& group : {wallet_methods(), payment_methods(), history_methods(), label_methods(),
                            wallet_key_methods(), wallet_psbt_methods()}) {
    for (const Method& method : group) known_[method.name] = {&method, true};
  }
}

Outcome<Json> Methods::help(const Params& params) const {
  TRY(const std::string wanted, params.text_or(0, ""));
  const auto found = known_.find(wanted);
  if (!wanted.empty()) {
    return Json(found == known_.end() ? "help: unknown command: " + wanted : usage(*found->second.method));
  }
  std::string text;
  for (const auto& [_, known] : known_) text += usage(*known.method) + "\n";
  return Json(text);
}

Task<Outcome<Json>> Methods::run(std::string_view name, Json params, Call call, const ledgers::Caller& caller) const {
  if (name == "help") co_return help(Params(params.is_array() ? std::move(params.get_array()) : array{}));
  const auto found = known_.find(name);
  if (found == known_.end()) co_return refuse(Code::method, "Method not found");
  const Method& method = *found->second.method;
  const auto parameters = parameters_of(method);
  CO_TRY(array values, arrange(std::move(params), parameters));
  const auto needed = static_cast<size_t>(std::ranges::count_if(parameters, &Parameter::is_needed));
  if (values.size() < needed || values.size() > parameters.size()) co_return refuse(Code::misc, "{}", usage(method));
  call.params = Params(std::move(values));
  if (found->second.is_about_wallets) co_return co_await run_on_wallet(method, call, caller);
  co_return co_await run_durably(method, call);
}

}  // namespace asterism::bitcoin::rpc
