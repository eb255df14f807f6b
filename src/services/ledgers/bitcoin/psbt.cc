#include "services/ledgers/bitcoin/psbt.h"

#include <algorithm>

#include "services/ledgers/bitcoin/output_form.h"
#include "services/ledgers/bitcoin/script.h"

namespace asterism::bitcoin {
namespace {

constexpr BytesView psbt_magic = "psbt\xff";
constexpr char unsigned_transaction = 0, psbt_version = static_cast<char>(0xfb);

std::unexpected<Error> bad_psbt(std::string_view why) { return fail(ErrorCode::invalid_argument, "{}", why); }

Bytes field_key(char type, BytesView rest = {}) { return type + Bytes(rest); }

Result<Psbt::Fields> read_fields(ByteReader& in) {
  Psbt::Fields fields;
  while (true) {
    const BytesView key = in.raw(read_size(in));
    if (in.failed()) return bad_psbt("the PSBT ends too early");
    if (key.empty()) return fields;
    if (!fields.emplace(key, in.raw(read_size(in))).second) return bad_psbt("Duplicate Key");
  }
}

void write_fields(ByteWriter& out, const Psbt::Fields& fields) {
  for (const auto& [key, value] : fields) {
    write_sized(out, key);
    write_sized(out, value);
  }
  out.u8(0);
}

Status check_input_field(BytesView key, BytesView value, const OutPoint& spent) {
  using namespace psbt_input;
  const char type = key[0];
  bool is_good = true;
  if (type == signature || type == origin) {
    is_good = (key.size() == 1 + 33 || key.size() == 1 + 65) && (type == signature || decode_origin(value));
  } else if ((type >= previous_transaction && type <= final_witness) || type == taproot_signature ||
             type == taproot_key) {
    is_good = key.size() == 1;
  }
  if (type == spent_output) is_good &= decode_output(value).has_value();
  if (type == hash_type) is_good &= value.size() == sizeof(uint32_t);
  if (type == final_witness) is_good &= decode_witness(value).has_value();
  if (!is_good) return fail(ErrorCode::invalid_argument, "a field of type {} of an input is malformed", int{type});
  if (type != previous_transaction) return {};
  const auto previous = decode_transaction(value);
  if (previous && txid(*previous) == spent.transaction && spent.index < previous->outputs.size()) return {};
  return bad_psbt("Non-witness UTXO does not match outpoint hash");
}

Bytes encode_origin(const KeyOrigin& origin) {
  Bytes bytes = origin.fingerprint;
  for (const uint32_t step : origin.path) ByteWriter(bytes).u32_le(step);
  return bytes;
}

/// Inputs and outputs have these fields under different types.
struct DescribingTypes {
  char redeem_script, witness_script, origin, taproot_key, taproot_origin;
};

void add_description(Psbt::Fields& fields, const DescribingTypes& types, BytesView script, const Expansion& expansion,
                     bool with_origins) {
  if (is_pay_to_script_hash(script) && !expansion.redeem_script.empty())
    fields[field_key(types.redeem_script)] = expansion.redeem_script;
  if (!expansion.witness_script.empty()) fields[field_key(types.witness_script)] = expansion.witness_script;
  const bool is_taproot = parse_output(script).type == OutputType::witness_v1_taproot;
  for (const DescribedKey& key : expansion.keys) {
    const Bytes x = key.public_key.substr(1);
    if (is_taproot) fields[field_key(types.taproot_key)] = x;
    if (!with_origins) continue;
    if (is_taproot) {
      fields[field_key(types.taproot_origin, x)] = '\0' + encode_origin(key.origin);  // in no leaf
    } else {
      fields[field_key(types.origin, key.public_key)] = encode_origin(key.origin);
    }
  }
}

/// Signatures and what signers needed go (BIP 174).
void finalize_input(Psbt::Fields& fields, const Input& input) {
  using namespace psbt_input;
  std::erase_if(fields, [](const auto& field) {
    const char type = field.first[0];
    return (type >= signature && type <= origin) || (type >= taproot_signature && type <= taproot_root);
  });
  if (!input.script.empty()) fields[field_key(final_script)] = input.script;
  if (input.witness.empty()) return;
  ByteWriter out(fields[field_key(final_witness)]);
  write_size(out, input.witness.size());
  for (const Bytes& item : input.witness) write_sized(out, item);
}

PartialSignatures signatures_in(const Psbt::Fields& fields) {
  PartialSignatures partial;
  for (const auto& [key, value] : fields) {
    if (key[0] == psbt_input::signature) partial.by_public_key[key.substr(1)] = value;
    if (key[0] == psbt_input::taproot_signature) partial.taproot = value;
  }
  return partial;
}

}  // namespace

const Bytes* find_field(const Psbt::Fields& fields, char type) {
  const auto found = fields.find(field_key(type));
  return found == fields.end() ? nullptr : &found->second;
}

std::optional<std::vector<Bytes>> decode_witness(BytesView bytes) {
  ByteReader in(bytes);
  std::vector<Bytes> items;
  for (uint64_t left = read_size(in); left > 0 && !in.failed(); --left) items.emplace_back(in.raw(read_size(in)));
  return in.failed() || !in.at_end() ? std::nullopt : std::optional(std::move(items));
}

std::optional<KeyOrigin> decode_origin(BytesView bytes) {
  ByteReader in(bytes);
  KeyOrigin origin{.fingerprint = Bytes(in.raw(sizeof(uint32_t)))};
  while (!in.at_end() && !in.failed()) origin.path.push_back(in.u32_le());
  return in.failed() ? std::nullopt : std::optional(std::move(origin));
}

std::optional<Output> decode_output(BytesView bytes) {
  ByteReader in(bytes);
  const Output output{.value = static_cast<int64_t>(in.u64_le()), .script = Bytes(in.raw(read_size(in)))};
  return in.failed() || !in.at_end() ? std::nullopt : std::optional(output);
}

Psbt::Psbt(Transaction from)
    : transaction(std::move(from)), inputs(transaction.inputs.size()), outputs(transaction.outputs.size()) {
  for (Input& input : transaction.inputs) {
    input.script.clear();
    input.witness.clear();
  }
}

Result<Psbt> Psbt::decode(BytesView bytes) {
  if (bytes.size() > bytes_max) return fail(ErrorCode::invalid_argument, "a PSBT has at most {} bytes", bytes_max);
  if (!bytes.starts_with(psbt_magic)) return bad_psbt("Invalid PSBT magic bytes");
  ByteReader in(bytes.substr(psbt_magic.size()));
  TRY(Fields first, read_fields(in));
  if (const Bytes* version = find_field(first, psbt_version); version != nullptr && *version != Bytes(4, '\0'))
    return bad_psbt("Unsupported version number");
  const auto encoded = first.extract(field_key(unsigned_transaction));
  if (!encoded) return bad_psbt("No unsigned transaction was provided");
  TRY(const Transaction plain, decode_transaction(encoded.mapped(), Witnesses::without));
  Psbt psbt(plain);
  if (psbt.transaction != plain) return bad_psbt("Unsigned tx does not have empty scriptSigs and scriptWitnesses.");
  psbt.global = std::move(first);
  for (size_t i = 0; i < psbt.inputs.size(); ++i) {
    TRY(psbt.inputs[i], read_fields(in));
    for (const auto& [key, value] : psbt.inputs[i]) TRY_STATUS(check_input_field(key, value, plain.inputs[i].previous));
  }
  for (Fields& fields : psbt.outputs) {
    TRY(fields, read_fields(in));
  }
  if (!in.at_end()) return bad_psbt("extra data after PSBT");
  return psbt;
}

Bytes Psbt::encode() const {
  Bytes bytes(psbt_magic);
  ByteWriter out(bytes);
  Fields first = global;
  first[field_key(unsigned_transaction)] = encode_transaction(transaction, Witnesses::without);
  write_fields(out, first);
  for (const Fields& fields : inputs) write_fields(out, fields);
  for (const Fields& fields : outputs) write_fields(out, fields);
  return bytes;
}

std::optional<Output> Psbt::spent(size_t input) const {
  const uint32_t index = transaction.inputs[input].previous.index;
  if (const Bytes* whole = find_field(inputs[input], psbt_input::previous_transaction)) {
    const auto previous = decode_transaction(*whole);
    if (previous && index < previous->outputs.size()) return previous->outputs[index];
  }
  const Bytes* output = find_field(inputs[input], psbt_input::spent_output);
  return output != nullptr ? decode_output(*output) : std::nullopt;
}

bool Psbt::is_final(size_t input) const {
  return find_field(inputs[input], psbt_input::final_script) != nullptr ||
         find_field(inputs[input], psbt_input::final_witness) != nullptr;
}

void Psbt::describe_input(size_t input, const Expansion& expansion, bool with_origins) {
  using namespace psbt_input;
  if (const auto output = spent(input); output && !is_final(input))
    add_description(inputs[input], {redeem_script, witness_script, origin, taproot_key, taproot_origin}, output->script,
                    expansion, with_origins);
}

void Psbt::describe_output(size_t output, const Expansion& expansion, bool with_origins) {
  using namespace psbt_output;
  add_description(outputs[output], {redeem_script, witness_script, origin, taproot_key, taproot_origin},
                  transaction.outputs[output].script, expansion, with_origins);
}

Status Psbt::sign(const KeyRing& keys, uint8_t hash_type, bool finalizes) {
  KeyRing with_scripts = keys;
  std::vector<Output> all_spent;
  std::vector<bool> is_known;
  for (size_t i = 0; i < inputs.size(); ++i) {
    const auto output = spent(i);
    is_known.push_back(output.has_value());
    all_spent.push_back(output.value_or(Output{}));
    for (const char type : {psbt_input::redeem_script, psbt_input::witness_script})
      if (const Bytes* script = find_field(inputs[i], type)) with_scripts.add_script(*script);
  }
  const bool knows_all = std::ranges::all_of(is_known, std::identity{});
  Transaction whole = transaction;
  const Spending spending(whole, std::move(all_spent));
  for (size_t i = 0; i < inputs.size(); ++i) {
    const bool is_taproot = parse_output(spending.spent(i).script).type == OutputType::witness_v1_taproot;
    if (is_final(i) || !(is_taproot ? knows_all : is_known[i])) continue;  // Taproot signs all spent outputs
    const PartialSignatures before = signatures_in(inputs[i]);
    PartialSignatures partial = before;
    const bool is_whole = sign_input(whole, spending, i, with_scripts, hash_type, &partial) == ScriptError::ok;
    const bool has_signed = partial.by_public_key != before.by_public_key || partial.taproot != before.taproot;
    const Bytes* wanted = find_field(inputs[i], psbt_input::hash_type);
    if (has_signed && wanted != nullptr && std::max<uint32_t>(ByteReader(*wanted).u32_le(), sign_all) != hash_type)
      return bad_psbt("Specified sighash value does not match value stored in PSBT");
    for (const auto& [key, value] : partial.by_public_key) inputs[i][field_key(psbt_input::signature, key)] = value;
    if (!partial.taproot.empty()) inputs[i][field_key(psbt_input::taproot_signature)] = partial.taproot;
    if (is_whole && finalizes) finalize_input(inputs[i], whole.inputs[i]);
  }
  return {};
}

std::optional<Transaction> Psbt::extract() const {
  Transaction whole = transaction;
  for (size_t i = 0; i < inputs.size(); ++i) {
    if (!is_final(i)) return std::nullopt;
    if (const Bytes* script = find_field(inputs[i], psbt_input::final_script)) whole.inputs[i].script = *script;
    if (const Bytes* witness = find_field(inputs[i], psbt_input::final_witness))
      whole.inputs[i].witness = decode_witness(*witness).value_or(std::vector<Bytes>{});
  }
  return whole;
}

Status Psbt::combine(Psbt other) {
  if (other.transaction != transaction) return bad_psbt("PSBTs not compatible (different transactions)");
  global.merge(other.global);
  for (size_t i = 0; i < inputs.size(); ++i) inputs[i].merge(other.inputs[i]);
  for (size_t i = 0; i < outputs.size(); ++i) outputs[i].merge(other.outputs[i]);
  return {};
}

}  // namespace asterism::bitcoin
