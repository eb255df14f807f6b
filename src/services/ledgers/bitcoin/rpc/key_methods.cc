// Addresses, descriptors and signed messages.
#include "engine/base/base64.h"
#include "engine/runtime/slices.h"
#include "services/ledgers/bitcoin/address.h"
#include "services/ledgers/bitcoin/output_form.h"
#include "services/ledgers/bitcoin/rpc/keys.h"
#include "services/ledgers/bitcoin/script.h"
#include "services/ledgers/bitcoin/signature.h"
#include "services/ledgers/shown.h"

namespace asterism::bitcoin::rpc {
namespace {

using boost::json::array;
using boost::json::object;

constexpr size_t usual_range = 1'000;

Outcome<Json> validate_address(const Call& call) {
  TRY(const std::string address, call.params.text(0));
  const auto script = script_of(address);
  if (!script) return object{{"isvalid", false}, {"error_locations", array{}}, {"error", script.error().message}};
  object json = address_json(*script);
  json["isvalid"] = true;
  return json;
}

Outcome<Json> get_descriptor_info(const Call& call) {
  TRY(const std::string text, call.params.text(0));
  TRY(const Descriptor descriptor, parse_descriptor(text));
  return object{{"descriptor", with_checksum(descriptor.public_text)},
                {"checksum", descriptor_checksum(descriptor.text)},
                {"isrange", descriptor.is_ranged()},
                {"issolvable", descriptor.is_solvable()},
                {"hasprivatekeys", descriptor.private_keys() > 0}};
}

Task<Outcome<Json>> derive_addresses(const Call& call) {
  CO_TRY(const std::string text, call.params.text(0));
  CO_TRY(const Descriptor descriptor, parse_descriptor(text, true));
  if (descriptor.is_ranged() && call.params.find(1) == nullptr)
    co_return refuse(Code::parameter, "Range must be specified for a ranged descriptor");
  CO_TRY(const Range range, parse_range(call.params.find(1), descriptor));
  array addresses;
  Slicer slicer;
  for (uint32_t index = range.first; index <= range.last; ++index) {
    co_await slicer.after_call();
    CO_TRY(const Expansion expansion, descriptor.expand(index));
    for (const Bytes& script : expansion.scripts)
      if (const auto address = address_of(script)) addresses.push_back(Json(*address));
  }
  if (addresses.empty()) co_return refuse(Code::address, "Descriptor does not have a corresponding address");
  co_return addresses;
}

Outcome<Json> create_multisig(const Call& call) {
  TRY(const int64_t needed, call.params.number(0));
  TRY(const array* keys, call.params.array(1));
  TRY(const std::string type_name, call.params.text_or(2, "legacy"));
  const auto type = parse_address_type(type_name);
  if (!type) return refuse(Code::address, "Unknown address type '{}'", type_name);
  if (type == AddressType::bech32m)
    return refuse(Code::address, "createmultisig cannot create bech32m multisig addresses");
  std::string text = fmt::format("multi({}", needed);
  for (const Json& each : *keys) {
    Bytes key;
    if (!each.is_string() || !from_hex(each.get_string(), key) || key.size() != 33 || !is_public_key(key))
      return refuse(Code::address, "Invalid public key: {}: it must be compressed, in hex",
                    ledgers::shown(to_text(each)));
    text += "," + to_hex(key);
  }
  text += ')';
  if (type != AddressType::legacy) text = "wsh(" + text + ")";
  if (type != AddressType::bech32) text = "sh(" + text + ")";
  const auto descriptor = parse_descriptor(text);
  if (!descriptor) return refuse(Code::parameter, "{}", descriptor.error().message);
  TRY(const Expansion made, descriptor->expand());
  return object{{"address", *address_of(made.scripts[0])},
                {"redeemScript", hex_json(descriptor->in_wsh ? made.witness_script : made.redeem_script)},
                {"descriptor", with_checksum(text)}};
}

Outcome<Json> sign_message_with(const Call& call, const Hash& key) {
  TRY(const std::string message, call.params.text(1));
  const auto signature = sign_message(key, message);
  return signature ? Outcome<Json>(Json(to_base64(*signature))) : refuse(Code::address, "Invalid private key");
}

Outcome<Json> sign_message_with_key(const Call& call) {
  TRY(const std::string text, call.params.text(0));
  return sign_message_with(call, parse_private_key(text).value_or(Hash{}));
}

/// Of the address that is the first parameter. Only legacy addresses sign messages.
Outcome<Hash160> message_key_hash(const Call& call) {
  TRY(const Bytes script, call.params.script(0));
  const OutputForm form = parse_output(script);
  if (form.type != OutputType::pubkeyhash) return refuse(Code::type, "Address does not refer to key");
  return from_bytes<Hash160>(form.data[0]);
}

Outcome<Json> sign_message_with_wallet(const Call& call) {
  TRY(const Wallet* wallet, call.wallet());
  TRY(const Hash160 key_hash, message_key_hash(call));
  const Hash* key = wallet->keys().key(key_hash);
  return key != nullptr ? sign_message_with(call, *key) : refuse(Code::wallet, "Private key not available");
}

Outcome<Json> verify_message(const Call& call) {
  TRY(const Hash160 key_hash, message_key_hash(call));
  TRY(const std::string encoded, call.params.text(1));
  TRY(const std::string message, call.params.text(2));
  Bytes signature;
  if (!from_base64(encoded, signature)) return refuse(Code::type, "Malformed base64 encoding");
  const auto signer = signer_of_message(signature, message);
  return signer && hash160(*signer) == key_hash;
}

Outcome<Wallet::Source> parse_import(const Json& request) {
  TRY(const Options members, Options::parse(&request, {"desc", "active", "range", "next_index", "timestamp", "internal",
                                                       "label", "watchonly"}));
  if (members.find("desc") == nullptr) return refuse(Code::parameter, "Descriptor not found.");
  TRY(const std::string text, members.text_or("desc", ""));
  Wallet::Source source;
  TRY(source.descriptor, parse_descriptor(text, true));
  TRY(source.label, members.text_or("label", ""));
  TRY(source.is_change, members.flag_or("internal", false));
  TRY(source.is_active, members.flag_or("active", false));
  TRY(const Range range, parse_range(members.find("range"), source.descriptor));
  TRY(const int64_t next, members.number_or("next_index", range.first));
  if (next < range.first || next > range.last) return refuse(Code::parameter, "next_index is out of range");
  if (source.is_active && !source.descriptor.is_ranged())
    return refuse(Code::parameter, "Active descriptors must be ranged");
  if (!source.label.empty() && source.descriptor.is_ranged())
    return refuse(Code::parameter, "Ranged descriptors should not have a label");
  source.first = range.first;
  source.last = range.last;
  source.next = static_cast<uint32_t>(next);
  if (const Json* time = members.find("timestamp"); time != nullptr && *time != "now") {
    TRY(const int64_t time_s, members.number_or("timestamp", 0));
    source.time_s = static_cast<uint32_t>(std::clamp<int64_t>(time_s, 1, UINT32_MAX));
  }
  return source;
}

Outcome<bool> import_one(const Call& call, const Json& request) {
  TRY(Wallet * wallet, call.wallet());
  TRY(Wallet::Source source, parse_import(request));
  if (source.time_s == 0) source.time_s = median_time_past(call.chain().tip());
  const Status imported = wallet->import(std::move(source));
  return imported ? Outcome<bool>(true) : refuse(Code::wallet, "{}", imported.error().message);
}

/// Others have their turn between two descriptors.
Task<Outcome<Json>> import_descriptors(const Call& call) {
  CO_TRY(std::ignore, call.wallet());
  CO_TRY(const array* requests, call.params.array(0));
  array results;
  for (const Json& request : *requests) {
    const Outcome<bool> imported = import_one(call, request);
    object result{{"success", imported.has_value()}};
    if (!imported)
      result["error"] =
          object{{"code", static_cast<int>(imported.error().code)}, {"message", imported.error().message}};
    results.push_back(std::move(result));
    co_await long_turn();
  }
  co_return results;
}

Outcome<Json> list_descriptors(const Call& call) {
  TRY(const Wallet* wallet, call.wallet());
  TRY(const bool is_private, call.params.flag_or(0, false));
  array all;
  for (const Wallet::Source* source : wallet->sources()) {
    const Descriptor& descriptor = source->descriptor;
    if (is_private && descriptor.private_keys() == 0) return refuse(Code::wallet, "Can't get descriptor string.");
    object json{{"desc", with_checksum(is_private ? descriptor.text : descriptor.public_text)},
                {"timestamp", source->time_s},
                {"active", source->is_active}};
    if (source->is_active || source->is_change) json["internal"] = source->is_change;
    if (descriptor.is_ranged()) {
      json["range"] = array{source->first, source->last};
      json["next"] = source->next;
      json["next_index"] = source->next;
    }
    all.push_back(std::move(json));
  }
  return object{{"wallet_name", wallet->name()}, {"descriptors", std::move(all)}};
}

void add_keys(object& json, BytesView script, const Expansion& expansion) {
  const Bytes& inner = is_pay_to_script_hash(script) ? expansion.redeem_script : expansion.witness_script;
  if (!inner.empty()) {
    json["script"] = to_string(parse_output(inner).type);
    json["hex"] = hex_json(inner);
    if (address_of(inner)) json["embedded"] = address_json(inner);
  }
  if (const OutputForm form = parse_output(inner); form.type == OutputType::multisig) {
    json["sigsrequired"] = form.signatures;
    array& keys = json["pubkeys"].emplace_array();
    for (const Bytes& key : form.data) keys.push_back(hex_json(key));
  }
  if (expansion.keys.size() != 1) return;
  const DescribedKey& key = expansion.keys[0];
  const OutputType type = parse_output(script).type;
  if (type != OutputType::witness_v1_taproot) json["pubkey"] = hex_json(key.public_key);
  if (type == OutputType::pubkeyhash) json["iscompressed"] = true;
  if (Json* embedded = json.if_contains("embedded")) embedded->as_object()["pubkey"] = hex_json(key.public_key);
  json["hdkeypath"] = "m" + key.origin.path_text();
  json["hdmasterfingerprint"] = hex_json(key.origin.fingerprint);
}

Outcome<Json> get_address_info(const Call& call) {
  TRY(const Wallet* wallet, call.wallet());
  TRY(const Bytes script, call.params.script(0));
  const Wallet::Owned* owned = wallet->owned(script);
  const bool is_solvable = owned != nullptr && owned->source->descriptor.is_solvable();
  object json = address_json(script);
  json["ismine"] = owned != nullptr;
  json["solvable"] = is_solvable;
  json["iswatchonly"] = false;
  json["ischange"] = owned != nullptr && owned->is_change;
  const std::optional<std::string> label = wallet->label_of(script);
  json["labels"] = label ? array(1, Json(*label)) : array{};
  if (owned != nullptr) json["parent_desc"] = with_checksum(owned->source->descriptor.public_text);
  if (!is_solvable) return json;
  const Expansion expansion = owned->expansion();
  json["desc"] = with_checksum(expansion.text);
  add_keys(json, script, expansion);
  return json;
}

constexpr Method key_method_table[] = {
    {.name = "createmultisig", .parameters = "nrequired keys address_type?", .run = create_multisig},
    {.name = "deriveaddresses", .parameters = "descriptor range?", .run_long = derive_addresses},
    {.name = "getdescriptorinfo", .parameters = "descriptor", .run = get_descriptor_info},
    {.name = "signmessagewithprivkey", .parameters = "privkey message", .run = sign_message_with_key},
    {.name = "validateaddress", .parameters = "address", .run = validate_address},
    {.name = "verifymessage", .parameters = "address signature message", .run = verify_message},
};

constexpr Method wallet_key_method_table[] = {
    {.name = "getaddressinfo", .parameters = "address", .run = get_address_info},
    {.name = "importdescriptors", .parameters = "requests", .run_long = import_descriptors, .changes = true},
    {.name = "listdescriptors", .parameters = "private?", .run = list_descriptors},
    {.name = "signmessage", .parameters = "address message", .run = sign_message_with_wallet},
};

}  // namespace

Outcome<Range> parse_range(const Json* json, const Descriptor& descriptor) {
  if (!descriptor.is_ranged()) {
    if (json == nullptr) return Range{};
    return refuse(Code::parameter, "Range should not be specified for an un-ranged descriptor");
  }
  const size_t count_max = range_keys_max / descriptor.keys.size();
  if (json == nullptr) return Range{0, static_cast<uint32_t>(std::min(usual_range, count_max) - 1)};
  const Params ends(json->is_array() ? json->get_array() : array{0, *json});
  const auto first = ends.number(0), last = ends.number(1);
  if (!first || !last || ends.count() != 2)
    return refuse(Code::parameter, "Range must be specified as end or as [begin,end]");
  if (*first > *last) return refuse(Code::parameter, "Range specified as [begin,end] must not have begin after end");
  if (*first < 0) return refuse(Code::parameter, "Range should be greater or equal than 0");
  if (*last >= ledgers::hardened) return refuse(Code::parameter, "End of range is too high");
  if (static_cast<size_t>(*last - *first) >= count_max)
    return refuse(Code::parameter, "Range is too large: at most {} indexes", count_max);
  return Range{static_cast<uint32_t>(*first), static_cast<uint32_t>(*last)};
}

Task<Outcome<std::map<Bytes, Expansion>>> expand_all(const array& entries) {
  std::map<Bytes, Expansion> all;
  size_t keys = 0;
  Slicer slicer;
  for (const Json& entry : entries) {
    const Json whole = entry.is_string() ? Json(object{{"desc", entry}}) : entry;
    CO_TRY(const Options members, Options::parse(&whole, {"desc", "range"}));
    if (members.find("desc") == nullptr) co_return refuse(Code::parameter, "Scan object needs a descriptor");
    CO_TRY(const std::string text, members.text_or("desc", ""));
    CO_TRY(const Descriptor descriptor, parse_descriptor(text));
    CO_TRY(const Range range, parse_range(descriptor.is_ranged() ? members.find("range") : nullptr, descriptor));
    keys += (range.last - range.first + 1) * descriptor.keys.size();
    if (keys > Wallet::imported_keys_max)
      co_return refuse(Code::parameter, "the descriptors of a call have at most {} keys", Wallet::imported_keys_max);
    for (uint32_t index = range.first; index <= range.last; ++index) {
      CO_TRY(const Expansion expansion, descriptor.expand(index));
      for (const Bytes& script : expansion.scripts) all[script] = expansion;
      co_await slicer.after_call();
    }
  }
  co_return all;
}

object address_json(BytesView script) {
  const auto program = parse_witness_program(script);
  object json{{"address", address_of(script).value_or("")},
              {"scriptPubKey", hex_json(script)},
              {"isscript", is_pay_to_script_hash(script) || (program && program->program.size() == sizeof(Hash))},
              {"iswitness", program.has_value()}};
  if (program) {
    json["witness_version"] = program->version;
    json["witness_program"] = hex_json(program->program);
  }
  return json;
}

std::span<const Method> key_methods() { return key_method_table; }
std::span<const Method> wallet_key_methods() { return wallet_key_method_table; }

}  // namespace asterism::bitcoin::rpc
