// Partially signed transactions.
#include "engine/base/base64.h"
#include "services/ledgers/bitcoin/output_form.h"
#include "services/ledgers/bitcoin/psbt.h"
#include "services/ledgers/bitcoin/rpc/forms.h"
#include "services/ledgers/bitcoin/rpc/keys.h"
#include "services/ledgers/bitcoin/rpc/outputs.h"
#include "services/ledgers/bitcoin/rpc/signing.h"
#include "services/ledgers/bitcoin/rpc/wallets.h"
#include "services/ledgers/bitcoin/script.h"

namespace asterism::bitcoin::rpc {
namespace {

using boost::json::array;
using boost::json::object;

Outcome<Psbt> parse_psbt(const Params& params, size_t place) {
  TRY(const std::string text, params.text(place));
  Bytes bytes;
  if (!from_base64(text, bytes, text.size())) return refuse(Code::decoding, "TX decode failed invalid base64");
  auto psbt = Psbt::decode(bytes);
  if (!psbt) return refuse(Code::decoding, "TX decode failed {}", psbt.error().message);
  return std::move(*psbt);
}

Outcome<Json> psbt_json(const Psbt& psbt) {
  const Bytes bytes = psbt.encode();
  if (bytes.size() > Psbt::bytes_max) return refuse(Code::parameter, "a PSBT has at most {} bytes", Psbt::bytes_max);
  return Json(to_base64(bytes));
}

std::optional<Transaction> find_previous(const Blockchain& chain, const Hash& id) {
  if (const PoolEntry* entry = chain.pool().find(id)) return entry->transaction;
  const auto block_id = chain.store().block_of(id);
  if (!block_id) return std::nullopt;
  const auto block = chain.store().block(*block_id);
  if (!block) return std::nullopt;
  const auto found = std::ranges::find((*block)->transactions, id, txid);
  return found == (*block)->transactions.end() ? std::nullopt : std::optional(*found);
}

/// Adds what the chain knows of the spent outputs, and what `expansion_of` knows of scripts.
Outcome<bool> update_psbt(Psbt& psbt, const Blockchain& chain,
                          const std::function<Expansion(const Bytes&)>& expansion_of, bool with_origins) {
  constexpr size_t inputs_max = 2'500;  // more than a standard transaction has
  if (psbt.inputs.size() > inputs_max) return refuse(Code::parameter, "a PSBT has at most {} inputs", inputs_max);
  size_t added = 0;
  for (size_t i = 0; i < psbt.inputs.size(); ++i) {
    if (psbt.is_final(i)) continue;
    const OutPoint& place = psbt.transaction.inputs[i].previous;
    const auto previous = find_previous(chain, place.transaction);
    if (previous && place.index < previous->outputs.size())
      added += (psbt.inputs[i][Bytes(1, psbt_input::previous_transaction)] =
                    encode_transaction(*previous, Witnesses::without))
                   .size();
    if (added > Psbt::bytes_max) return refuse(Code::parameter, "a PSBT has at most {} bytes", Psbt::bytes_max);
    const auto spent = psbt.spent(i);
    if (!spent) continue;
    const Expansion expansion = expansion_of(spent->script);
    psbt.describe_input(i, expansion, with_origins);
    if (!parse_witness_program(is_pay_to_script_hash(spent->script) ? expansion.redeem_script : spent->script))
      continue;
    ByteWriter out(psbt.inputs[i][Bytes(1, psbt_input::spent_output)] = Bytes());
    write_output(out, *spent);
  }
  for (size_t i = 0; i < psbt.outputs.size(); ++i)
    psbt.describe_output(i, expansion_of(psbt.transaction.outputs[i].script), with_origins);
  return true;
}

Outcome<bool> update_from_wallet(Psbt& psbt, const Call& call, size_t origins_place) {
  TRY(const Wallet* wallet, call.wallet());
  TRY(const bool with_origins, call.params.flag_or(origins_place, true));
  const auto expansion_of = [&](const Bytes& script) {
    const Wallet::Owned* owned = wallet->owned(script);
    return owned != nullptr ? owned->expansion() : Expansion{};
  };
  return update_psbt(psbt, call.chain(), expansion_of, with_origins);
}

Outcome<Json> create_psbt(const Call& call) {
  TRY(const bool is_replaceable, call.params.flag_or(3, true));
  TRY(Transaction transaction, parse_unsigned(call.params, is_replaceable));
  return psbt_json(Psbt(std::move(transaction)));
}

Outcome<Json> convert_to_psbt(const Call& call) {
  TRY(const bool drops_signatures, call.params.flag_or(1, false));
  TRY(const auto form, call.params.form(2));
  TRY(const Transaction transaction, call.params.transaction(0, form));
  const Psbt psbt(transaction);
  if (psbt.transaction != transaction && !drops_signatures)
    return refuse(Code::decoding, "Inputs must not have scriptSigs and scriptWitnesses");
  return psbt_json(psbt);
}

Outcome<Json> combine_psbts(const Call& call) {
  TRY(const array* given, call.params.array(0));
  if (given->empty()) return refuse(Code::parameter, "Parameter 'txs' cannot be empty");
  const Params all(*given);
  TRY(Psbt combined, parse_psbt(all, 0));
  for (size_t i = 1; i < all.count(); ++i) {
    TRY(Psbt other, parse_psbt(all, i));
    if (const Status same = combined.combine(std::move(other)); !same)
      return refuse(Code::parameter, "{}", same.error().message);
  }
  return psbt_json(combined);
}

Outcome<Json> finalize_psbt(const Call& call) {
  TRY(Psbt psbt, parse_psbt(call.params, 0));
  TRY(const bool extracts, call.params.flag_or(1, true));
  TRY_STATUS(psbt.sign({}, sign_all, true));
  const auto whole = psbt.extract();
  if (whole && extracts) return object{{"hex", hex_json(encode_transaction(*whole))}, {"complete", true}};
  TRY(const Json text, psbt_json(psbt));
  return object{{"psbt", text}, {"complete", whole.has_value()}};
}

Task<Outcome<Json>> update_from_chain(const Call& call) {
  CO_TRY(Psbt psbt, parse_psbt(call.params, 0));
  std::map<Bytes, Expansion> known;
  if (call.params.find(1) != nullptr) {
    CO_TRY(const array* descriptors, call.params.array(1));
    CO_TRY(known, co_await expand_all(*descriptors));
  }
  const auto expansion_of = [&](const Bytes& script) {
    return known.contains(script) ? known.at(script) : Expansion{};
  };
  CO_TRY(std::ignore, update_psbt(psbt, call.chain(), expansion_of, true));
  co_return psbt_json(psbt);
}

Outcome<Json> create_funded_psbt(const Call& call) {
  const Json* options = call.params.find(3);
  const Json* replaceable =
      options != nullptr && options->is_object() ? options->get_object().if_contains("replaceable") : nullptr;
  TRY(Transaction transaction, parse_unsigned(call.params, replaceable == nullptr || *replaceable != false));
  const bool adds_inputs = transaction.inputs.empty();
  TRY(const Wallet::Payment payment, fund(call, std::move(transaction), options, adds_inputs));
  Psbt psbt(payment.transaction);
  TRY(std::ignore, update_from_wallet(psbt, call, 4));
  object json = funding_json(payment);
  TRY(json["psbt"], psbt_json(psbt));
  return json;
}

Outcome<Json> process_psbt(const Call& call) {
  TRY(const Wallet* wallet, call.wallet());
  TRY(Psbt psbt, parse_psbt(call.params, 0));
  TRY(const bool signs, call.params.flag_or(1, true));
  TRY(const std::string type_name, call.params.text_or(2, "DEFAULT"));
  TRY(const uint8_t hash_type, parse_hash_type(type_name));
  TRY(const bool finalizes, call.params.flag_or(4, true));
  TRY(std::ignore, update_from_wallet(psbt, call, 3));
  const KeyRing no_keys;
  if (const Status done = psbt.sign(signs ? wallet->keys() : no_keys, hash_type, finalizes); !done)
    return refuse(Code::decoding, "{}", done.error().message);
  const auto whole = psbt.extract();
  TRY(const Json text, psbt_json(psbt));
  object json{{"psbt", text}, {"complete", whole.has_value()}};
  if (whole) json["hex"] = hex_json(encode_transaction(*whole));
  return json;
}

// decodepsbt.

object inner_script_json(BytesView script) {
  return {{"asm", to_asm(script)}, {"hex", hex_json(script)}, {"type", to_string(parse_output(script).type)}};
}

/// False where it is malformed.
bool add_origin(object& json, BytesView public_key, BytesView value, bool is_taproot) {
  ByteReader in(value);
  array leaves;
  for (uint64_t left = is_taproot ? read_size(in) : 0; left > 0 && !in.failed(); --left)
    leaves.push_back(hex_json(in.raw(sizeof(Hash))));
  const auto origin = in.failed() ? std::nullopt : decode_origin(in.rest());
  if (!origin) return false;
  object entry{{"pubkey", hex_json(public_key)},
               {"master_fingerprint", hex_json(origin->fingerprint)},
               {"path", "m" + origin->path_text()}};
  if (is_taproot) entry["leaf_hashes"] = std::move(leaves);
  Json& list = json[is_taproot ? "taproot_bip32_derivs" : "bip32_derivs"];
  (list.is_array() ? list.get_array() : list.emplace_array()).push_back(std::move(entry));
  return true;
}

void add_hex_member(Json& members, BytesView key, BytesView value) {
  (members.is_object() ? members.get_object() : members.emplace_object())[to_hex(key)] = hex_json(value);
}

std::string hash_type_name(uint32_t type) {
  constexpr std::string_view names[] = {"DEFAULT", "ALL", "NONE", "SINGLE"};
  const uint32_t outputs = type & ~uint32_t{sign_anyone_can_pay};
  return outputs < std::size(names) ? std::string(names[outputs]) + (type != outputs ? "|ANYONECANPAY" : "") : "";
}

object unsigned_json(const Transaction& transaction) {
  object json = transaction_json(transaction);
  json.erase("hex");
  return json;
}

/// Psbt::decode has checked the fields.
object psbt_input_json(const Psbt::Fields& fields) {
  using namespace psbt_input;
  object json;
  for (const auto& [key, value] : fields) {
    const char type = key[0];
    if (type == previous_transaction) {
      json["non_witness_utxo"] = unsigned_json(bitcoin::decode_transaction(value).value_or(Transaction{}));
    } else if (type == spent_output) {
      const Output output = decode_output(value).value_or(Output{});
      json["witness_utxo"] = object{{"amount", amount(output.value)}, {"scriptPubKey", script_json(output.script)}};
    } else if (type == signature) {
      add_hex_member(json["partial_signatures"], key.substr(1), value);
    } else if (type == hash_type) {
      json["sighash"] = hash_type_name(ByteReader(value).u32_le());
    } else if (type == redeem_script || type == witness_script) {
      json[type == redeem_script ? "redeem_script" : "witness_script"] = inner_script_json(value);
    } else if (type == final_script) {
      json["final_scriptSig"] = object{{"asm", to_asm(value)}, {"hex", hex_json(value)}};
    } else if (type == final_witness) {
      array& items = json["final_scriptwitness"].emplace_array();
      for (const Bytes& item : decode_witness(value).value_or(std::vector<Bytes>{})) items.push_back(hex_json(item));
    } else if (type == taproot_signature || type == taproot_key) {
      json[type == taproot_key ? "taproot_internal_key" : "taproot_key_path_sig"] = hex_json(value);
    } else if ((type != origin && type != taproot_origin) || !add_origin(json, key.substr(1), value, type != origin)) {
      add_hex_member(json["unknown"], key, value);
    }
  }
  return json;
}

object psbt_output_json(const Psbt::Fields& fields) {
  using namespace psbt_output;
  object json;
  for (const auto& [key, value] : fields) {
    const char type = key[0];
    if (type == redeem_script || type == witness_script) {
      json[type == redeem_script ? "redeem_script" : "witness_script"] = inner_script_json(value);
    } else if (type == taproot_key) {
      json["taproot_internal_key"] = hex_json(value);
    } else if ((type != origin && type != taproot_origin) || !add_origin(json, key.substr(1), value, type != origin)) {
      add_hex_member(json["unknown"], key, value);
    }
  }
  return json;
}

/// Nothing where a spent output is unknown, or an amount is out of range.
std::optional<int64_t> psbt_fee(const Psbt& psbt) {
  int64_t in = 0, out = 0;
  const auto add = [](int64_t& sum, int64_t value) {
    return value >= 0 && value <= value_max && (sum += value) <= value_max;
  };
  for (size_t i = 0; i < psbt.inputs.size(); ++i)
    if (const auto spent = psbt.spent(i); !spent || !add(in, spent->value)) return std::nullopt;
  for (const Output& output : psbt.transaction.outputs)
    if (!add(out, output.value)) return std::nullopt;
  return in - out;
}

Outcome<Json> decode_psbt(const Call& call) {
  TRY(const Psbt psbt, parse_psbt(call.params, 0));
  array inputs, outputs;
  for (const Psbt::Fields& fields : psbt.inputs) inputs.push_back(psbt_input_json(fields));
  for (const Psbt::Fields& fields : psbt.outputs) outputs.push_back(psbt_output_json(fields));
  object json{{"tx", unsigned_json(psbt.transaction)},
              {"psbt_version", 0},
              {"unknown", object{}},
              {"inputs", std::move(inputs)},
              {"outputs", std::move(outputs)}};
  for (const auto& [key, value] : psbt.global) add_hex_member(json["unknown"], key, value);
  if (const auto fee = psbt_fee(psbt)) json["fee"] = amount(*fee);
  return json;
}

constexpr Method psbt_method_table[] = {
    {.name = "combinepsbt", .parameters = "txs", .run = combine_psbts},
    {.name = "converttopsbt", .parameters = "hexstring permitsigdata? iswitness?", .run = convert_to_psbt},
    {.name = "createpsbt", .parameters = "inputs outputs locktime? replaceable?", .run = create_psbt},
    {.name = "decodepsbt", .parameters = "psbt", .run = decode_psbt},
    {.name = "finalizepsbt", .parameters = "psbt extract?", .run = finalize_psbt},
    {.name = "utxoupdatepsbt", .parameters = "psbt descriptors?", .run_long = update_from_chain},
};

constexpr Method wallet_psbt_method_table[] = {
    {.name = "walletcreatefundedpsbt",
     .parameters = "inputs outputs locktime? options? bip32derivs?",
     .run = create_funded_psbt,
     .changes = true},
    {.name = "walletprocesspsbt", .parameters = "psbt sign? sighashtype? bip32derivs? finalize?", .run = process_psbt},
};

}  // namespace

std::span<const Method> psbt_methods() { return psbt_method_table; }
std::span<const Method> wallet_psbt_methods() { return wallet_psbt_method_table; }

}  // namespace asterism::bitcoin::rpc
