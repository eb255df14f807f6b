#include "services/ledgers/bitcoin/address.h"
#include "services/ledgers/bitcoin/output_form.h"
#include "services/ledgers/bitcoin/rpc/forms.h"
#include "services/ledgers/bitcoin/rpc/outputs.h"
#include "services/ledgers/bitcoin/rpc/signing.h"
#include "services/ledgers/bitcoin/script.h"

namespace asterism::bitcoin::rpc {
namespace {

using boost::json::array;
using boost::json::object;

constexpr int64_t fee_rate_max = coin / 10;  // per 1,000 virtual bytes, where a caller does not say otherwise
constexpr size_t tested_max = 25;

/// What the transaction of this block has spent.
Outcome<std::vector<UnspentOutput>> find_spent(const Blockchain& chain, const Hash& block_id, const Hash& id) {
  TRY(const auto block, chain.store().block(block_id));
  TRY(const auto undo, chain.store().undo(block_id));
  auto next = undo.begin();
  for (const Transaction& transaction : block->transactions) {
    if (transaction.is_coinbase()) continue;
    const auto end = next + static_cast<ptrdiff_t>(transaction.inputs.size());
    if (txid(transaction) == id) return std::vector(next, end);
    next = end;
  }
  return refuse(Code::address, "Transaction not found in its block");
}

Outcome<Json> get_transaction(const Call& call) {
  TRY(const Hash id, call.params.id(0));
  TRY(const int64_t verbosity, call.params.verbosity(1, 0));
  const Blockchain& chain = call.chain();
  if (const PoolEntry* entry = chain.pool().find(id); entry != nullptr && call.params.find(2) == nullptr) {
    if (verbosity <= 0) return hex_json(encode_transaction(entry->transaction));
    return transaction_json(entry->transaction);
  }
  std::optional<Hash> block_id = chain.store().block_of(id);
  if (call.params.find(2) != nullptr) {
    TRY(block_id, call.params.id(2));
  }
  if (!block_id) {
    return refuse(Code::address,
                  "No such mempool or blockchain transaction. Use gettransaction for wallet transactions.");
  }
  TRY(const BlockNode* node, find_block(chain, *block_id));
  TRY(const auto block, chain.store().block(*block_id));
  const auto found = std::ranges::find(block->transactions, id, txid);
  if (found == block->transactions.end())
    return refuse(Code::address, "No such transaction found in the provided block");
  if (verbosity <= 0) return hex_json(encode_transaction(*found));
  object json;
  if (verbosity >= 2 && !found->is_coinbase() && chain.has(*node)) {
    TRY(const auto spent, find_spent(chain, *block_id, id));
    json = transaction_json(*found, &spent, true);
  } else {
    json = transaction_json(*found);
  }
  if (call.params.find(2) != nullptr) json["in_active_chain"] = chain.has(*node);
  add_place(json, chain, *node);
  return json;
}

Outcome<Json> decode_transaction(const Call& call) {
  TRY(const auto form, call.params.form(1));
  TRY(const Transaction transaction, call.params.transaction(0, form));
  object json = transaction_json(transaction);
  json.erase("hex");
  return json;
}

Outcome<Json> decode_script(const Call& call) {
  TRY(const std::string hex, call.params.text(0));
  Bytes script;
  if (!from_hex(hex, script)) return refuse(Code::decoding, "argument must be hexadecimal string (not '{}')", hex);
  object json = script_json(script);
  json.erase("hex");
  const OutputType type = parse_output(script).type;
  if (type != OutputType::scripthash) json["p2sh"] = *address_of(pay_to_script_hash(hash160(script)));
  if (type != OutputType::scripthash && !parse_witness_program(script)) {
    const Bytes witness = pay_to_witness(0, sha256(script).view());
    object segwit = script_json(witness);
    segwit["p2sh-segwit"] = *address_of(pay_to_script_hash(hash160(witness)));
    json["segwit"] = std::move(segwit);
  }
  return json;
}

Outcome<Json> create_transaction(const Call& call) {
  TRY(const bool is_replaceable, call.params.flag_or(3, true));
  TRY(const Transaction transaction, parse_unsigned(call.params, is_replaceable));
  return hex_json(encode_transaction(transaction));
}

/// Bitcoins per 1,000 virtual bytes; 0 for any.
Outcome<int64_t> parse_fee_rate_max(const Params& params, size_t place) {
  if (params.find(place) == nullptr) return fee_rate_max;
  TRY(const int64_t rate, parse_amount(*params.find(place)));
  return rate == 0 ? value_max : rate;
}

bool is_too_dear(const PoolEntry& entry, int64_t rate_max) {
  return entry.fee > static_cast<int64_t>(static_cast<double>(rate_max) * static_cast<double>(entry.size()) / 1'000);
}

constexpr std::string_view too_dear = "Fee exceeds maximum configured by user (e.g. -maxtxfee, maxfeerate)";

Outcome<Json> send_transaction(const Call& call) {
  TRY(Transaction transaction, call.params.transaction(0));
  TRY(const int64_t rate_max, parse_fee_rate_max(call.params, 1));
  TRY(const int64_t burnt_max,
      call.params.find(2) != nullptr ? parse_amount(*call.params.find(2)) : Outcome<int64_t>(0));
  for (const Output& output : transaction.outputs) {
    if (output.script.starts_with(static_cast<char>(op_return)) && output.value > burnt_max)
      return refuse(Code::verify, "Unspendable output exceeds maximum configured by user (maxburnamount)");
  }
  Blockchain& chain = call.chain();
  const Hash id = txid(transaction);
  if (chain.pool().find(id) != nullptr) return id_json(id);
  const auto candidate = chain.check(transaction);
  if (candidate && is_too_dear(candidate->entry, rate_max)) return refuse(Code::verify, "{}", too_dear);
  const auto accepted = chain.accept(std::move(transaction));
  if (accepted) return id_json(id);
  const Error& error = accepted.error();
  if (error.code == ErrorCode::already_exists) return refuse(Code::in_chain, "Transaction already in block chain");
  return refuse(error.code == ErrorCode::not_found ? Code::verify : Code::rejected, "{}", error.message);
}

Outcome<Json> test_transactions(const Call& call) {
  TRY(const array* all, call.params.array(0));
  TRY(const int64_t rate_max, parse_fee_rate_max(call.params, 1));
  if (all->empty() || all->size() > tested_max) {
    return refuse(Code::parameter, "Array must contain between 1 and {} transactions.", tested_max);
  }
  array results;
  for (const Json& each : *all) {
    TRY(Transaction transaction, Params({each}).transaction(0));
    object result{{"txid", id_json(txid(transaction))}, {"wtxid", id_json(wtxid(transaction))}};
    const auto candidate = call.chain().check(std::move(transaction));
    const bool is_dear = candidate && is_too_dear(candidate->entry, rate_max);
    result["allowed"] = candidate && !is_dear;
    if (candidate && !is_dear) {
      result["vsize"] = candidate->entry.size();
      result["fees"] = object{{"base", amount(candidate->entry.fee)}};
    } else if (is_dear) {
      result["reject-reason"] = "max-fee-exceeded";
    } else {
      const std::string& why = candidate.error().message;  // details follow the reason after a comma
      result["reject-reason"] =
          candidate.error().code == ErrorCode::not_found ? "missing-inputs" : why.substr(0, why.find(", "));
    }
    results.push_back(std::move(result));
  }
  return results;
}

Outcome<Json> sign_with_key(const Call& call) {
  TRY(Transaction transaction, call.params.transaction(0));
  TRY(const array* given, call.params.array(1));
  TRY(const std::string hash_type, call.params.text_or(3, "ALL"));
  KeyRing keys;
  for (const Json& each : *given) {
    const auto key = each.is_string() ? parse_private_key(each.get_string()) : parse_private_key("");
    if (!key || !keys.add(*key)) return refuse(Code::address, "Invalid private key");
  }
  return sign_transaction(call, std::move(transaction), std::move(keys), call.params.find(2), hash_type);
}

constexpr Method transaction_method_table[] = {
    {.name = "createrawtransaction", .parameters = "inputs outputs locktime? replaceable?", .run = create_transaction},
    {.name = "decoderawtransaction", .parameters = "hexstring iswitness?", .run = decode_transaction},
    {.name = "decodescript", .parameters = "hexstring", .run = decode_script},
    {.name = "getrawtransaction", .parameters = "txid verbosity|verbose? blockhash?", .run = get_transaction},
    {.name = "sendrawtransaction",
     .parameters = "hexstring maxfeerate? maxburnamount?",
     .run = send_transaction,
     .changes = true},
    {.name = "signrawtransactionwithkey",
     .parameters = "hexstring privkeys prevtxs? sighashtype?",
     .run = sign_with_key},
    {.name = "testmempoolaccept", .parameters = "rawtxs maxfeerate?", .run = test_transactions},
};

}  // namespace

Outcome<OutPoint> parse_out_point(const Options& members) {
  if (members.find("txid") == nullptr) return refuse(Code::parameter, "Invalid parameter, missing txid key");
  TRY(const std::string text, members.text_or("txid", ""));
  TRY(const Hash id, parse_id(text));
  TRY(const int64_t index, members.number_or("vout", -1));
  if (index < 0 || index > UINT32_MAX) return refuse(Code::parameter, "Invalid parameter, missing vout key");
  return OutPoint{id, static_cast<uint32_t>(index)};
}

Outcome<Transaction> parse_unsigned(const Params& params, bool is_replaceable) {
  const Json* outputs = params.find(1);
  if (outputs == nullptr) return refuse(Code::parameter, "Invalid parameter, output argument must be non-null");
  TRY(const int64_t lock_time, params.number_or(2, 0));
  if (lock_time < 0 || lock_time > UINT32_MAX)
    return refuse(Code::parameter, "Invalid parameter, locktime out of range");
  Transaction transaction{.inputs = {}, .outputs = {}, .lock_time = static_cast<uint32_t>(lock_time)};
  TRY(transaction.outputs, parse_outputs(*outputs));
  if (params.find(0) == nullptr) return transaction;
  TRY(const array* inputs, params.array(0));
  const uint32_t usual = is_replaceable ? sequence_final - 2 : lock_time > 0 ? sequence_final - 1 : sequence_final;
  for (const Json& each : *inputs) {
    // Clients pass entries of listunspent as they are, so other members are allowed.
    object own;
    for (const char* name : {"txid", "vout", "sequence"})
      if (const Json* value = each.is_object() ? each.get_object().if_contains(name) : nullptr) own[name] = *value;
    const Json input(std::move(own));
    TRY(const Options members, Options::parse(&input, {"txid", "vout", "sequence"}));
    TRY(const OutPoint previous, parse_out_point(members));
    TRY(const int64_t sequence, members.number_or("sequence", usual));
    if (sequence < 0 || sequence > UINT32_MAX)
      return refuse(Code::parameter, "Invalid parameter, sequence number is out of range");
    transaction.inputs.push_back(
        {.previous = previous, .script = {}, .sequence = static_cast<uint32_t>(sequence), .witness = {}});
  }
  return transaction;
}

Outcome<std::vector<Output>> parse_outputs(const Json& json) {
  std::vector<Output> outputs;
  const auto add = [&](std::string_view name, const Json& value) -> Outcome<bool> {
    if (name == "data") {
      Bytes data, script(1, static_cast<char>(op_return));
      if (!value.is_string() || !from_hex(value.get_string(), data)) {
        return refuse(Code::parameter, "Data must be hexadecimal string");
      }
      write_push(script, data);
      outputs.push_back({.value = 0, .script = std::move(script)});
      return true;
    }
    TRY(Bytes script, script_of(name));
    TRY(const int64_t value_of, parse_amount(value));
    outputs.push_back({.value = value_of, .script = std::move(script)});
    return true;
  };
  if (const auto* object = json.if_object()) {
    for (const auto& member : *object) {
      TRY([[maybe_unused]] const bool added, add(member.key(), member.value()));
    }
    return outputs;
  }
  const auto* array = json.if_array();
  if (array == nullptr) return refuse(Code::type, "outputs must be an object or an array");
  for (const Json& each : *array) {
    const auto* object = each.if_object();
    if (object == nullptr || object->size() != 1) {
      return refuse(Code::parameter, "Invalid parameter, key-value pair must contain exactly one key");
    }
    TRY([[maybe_unused]] const bool added, add(object->begin()->key(), object->begin()->value()));
  }
  return outputs;
}

std::span<const Method> transaction_methods() { return transaction_method_table; }

}  // namespace asterism::bitcoin::rpc
