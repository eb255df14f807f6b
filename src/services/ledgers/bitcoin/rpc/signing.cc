#include "services/ledgers/bitcoin/rpc/signing.h"

#include "services/ledgers/bitcoin/output_form.h"

namespace asterism::bitcoin::rpc {
namespace {

using boost::json::array;
using boost::json::object;

Outcome<Bytes> hex_member(const object& json, std::string_view name) {
  const Json* value = json.if_contains(name);
  Bytes bytes;
  if (value != nullptr && value->is_string() && from_hex(value->get_string(), bytes)) return bytes;
  return refuse(Code::type, "Missing {}, which is hex", name);
}

/// Where it says more than a script's hash, the script goes to the keys.
Status read_scripts(const object& json, KeyRing& keys) {
  for (const std::string_view name : {"redeemScript", "witnessScript"}) {
    if (!json.contains(name)) continue;
    const auto script = hex_member(json, name);
    if (!script) return fail(ErrorCode::invalid_argument, "{}", script.error().message);
    keys.add_script(*script);
    keys.add_script(pay_to_witness(0, sha256(*script).view()));  // for one within the other
  }
  return {};
}

Outcome<std::map<OutPoint, Output>> read_previous(const Json* previous, KeyRing& keys) {
  std::map<OutPoint, Output> outputs;
  if (previous == nullptr) return outputs;
  if (!previous->is_array()) return refuse(Code::type, "prevtxs must be an array");
  for (const Json& each : previous->get_array()) {
    const auto* json = each.if_object();
    const Json* id = json != nullptr ? json->if_contains("txid") : nullptr;
    const Json* index = json != nullptr ? json->if_contains("vout") : nullptr;
    if (id == nullptr || !id->is_string() || index == nullptr || !index->is_int64()) {
      return refuse(Code::type, "a previous output needs txid, vout and scriptPubKey");
    }
    TRY(const Hash transaction, parse_id(id->get_string()));
    TRY(Bytes script, hex_member(*json, "scriptPubKey"));
    int64_t value = 0;
    if (const Json* given = json->if_contains("amount")) {
      TRY(value, parse_amount(*given));
    }
    TRY_STATUS(read_scripts(*json, keys));
    outputs[{transaction, static_cast<uint32_t>(index->get_int64())}] = {value, std::move(script)};
  }
  return outputs;
}

}  // namespace

Outcome<uint8_t> parse_hash_type(std::string_view text) {
  const bool is_one = text.ends_with("|ANYONECANPAY");
  const std::string_view outputs = text.substr(0, text.find('|'));
  const uint8_t type = outputs == "ALL" || outputs == "DEFAULT" ? sign_all
                       : outputs == "NONE"                      ? sign_none
                       : outputs == "SINGLE"                    ? sign_single
                                                                : 0;
  if (type == 0 || (outputs.size() != text.size() && !is_one)) {
    return refuse(Code::parameter, "'{}' is not a valid sighash parameter.", text);
  }
  return static_cast<uint8_t>(type | (is_one ? sign_anyone_can_pay : 0));
}

Outcome<Json> sign_transaction(const Call& call, Transaction transaction, KeyRing keys, const Json* previous,
                               std::string_view hash_type) {
  TRY(const uint8_t type, parse_hash_type(hash_type));
  TRY(auto known, read_previous(previous, keys));
  const Blockchain& chain = call.chain();
  std::vector<Output> spent;
  std::set<size_t> unknown;
  for (const Input& input : transaction.inputs) {
    const auto given = known.find(input.previous);
    const PoolEntry* entry = chain.pool().find(input.previous.transaction);
    if (given != known.end()) {
      spent.push_back(given->second);
    } else if (entry != nullptr && input.previous.index < entry->transaction.outputs.size()) {
      spent.push_back(entry->transaction.outputs[input.previous.index]);
    } else if (const auto found = chain.store().find(input.previous)) {
      spent.push_back(found->output);
    } else {
      unknown.insert(spent.size());
      spent.emplace_back();
    }
  }
  const Spending spending(transaction, std::move(spent));
  array errors;
  for (size_t i = 0; i < transaction.inputs.size(); ++i) {
    const ScriptError error =
        unknown.contains(i) ? ScriptError::eval_false : sign_input(transaction, spending, i, keys, type);
    if (error == ScriptError::ok) continue;
    const Input& input = transaction.inputs[i];
    errors.push_back({{"txid", id_json(input.previous.transaction)},
                      {"vout", input.previous.index},
                      {"scriptSig", hex_json(input.script)},
                      {"sequence", input.sequence},
                      {"error", unknown.contains(i) ? "Input not found or already spent" : reject_text(error)}});
  }
  object json{{"hex", hex_json(encode_transaction(transaction))}, {"complete", errors.empty()}};
  if (!errors.empty()) json["errors"] = std::move(errors);
  return json;
}

}  // namespace asterism::bitcoin::rpc
