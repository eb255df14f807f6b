// The instructions that check signatures.
#include "services/ledgers/bitcoin/evaluation.h"
#include "services/ledgers/bitcoin/signature.h"

namespace asterism::bitcoin {
namespace {

using enum ScriptError;

constexpr int64_t signature_weight = 50;  // BIP 342

bool is_compressed(BytesView key) { return key.size() == 33 && (key[0] == 2 || key[0] == 3); }
bool is_uncompressed(BytesView key) { return key.size() == 65 && key[0] == 4; }

uint8_t hash_type_of(BytesView signature) { return static_cast<uint8_t>(signature.back()); }

bool is_known_hash_type(uint8_t hash_type) {
  const uint8_t outputs = hash_type & ~sign_anyone_can_pay;
  return outputs >= sign_all && outputs <= sign_single;
}

}  // namespace

ScriptError check_schnorr(const Spending& spending, size_t input, const Hash& key, BytesView signature,
                          const TaprootContext& context) {
  uint8_t hash_type = sign_default;
  if (signature.size() == 65) {
    hash_type = hash_type_of(signature);
    signature.remove_suffix(1);
    if (hash_type == sign_default) return schnorr_sig_hashtype;
  }
  if (signature.size() != 64) return schnorr_sig_size;
  const auto digest = taproot_signature_hash(spending, input, hash_type, context);
  if (!digest) return schnorr_sig_hashtype;
  return verify_schnorr(key, signature, *digest) ? ok : schnorr_sig;
}

ScriptError Evaluation::check_encodings(BytesView signature, BytesView key) const {
  if (!signature.empty()) {
    const BytesView encoded = signature.substr(0, signature.size() - 1);
    if (has(verify::dersig | verify::low_s | verify::strictenc) && !is_strict_der(encoded)) return sig_der;
    if (has(verify::low_s) && !has_low_s(encoded)) return sig_high_s;
    if (has(verify::strictenc) && !is_known_hash_type(hash_type_of(signature))) return sig_hashtype;
  }
  if (has(verify::strictenc) && !is_compressed(key) && !is_uncompressed(key)) return pubkeytype;
  if (has(verify::witness_pubkeytype) && kind_ == ScriptKind::witness_v0 && !is_compressed(key)) {
    return witness_pubkeytype;
  }
  return ok;
}

/// A signature cannot sign itself, so legacy scripts are signed without it.
ScriptError Evaluation::remove_signature(Bytes& script, BytesView signature) const {
  if (kind_ != ScriptKind::legacy) return ok;
  return remove_pushes(script, signature) > 0 && has(verify::const_scriptcode) ? sig_findanddelete : ok;
}

bool Evaluation::verify_signature(BytesView signature, BytesView key, BytesView script) const {
  if (signature.empty()) return false;
  const uint8_t hash_type = hash_type_of(signature);
  const Hash digest = kind_ == ScriptKind::legacy ? legacy_signature_hash(transaction(), input_, script, hash_type)
                                                  : witness_signature_hash(spending_, input_, script, hash_type);
  return verify_ecdsa(key, signature.substr(0, signature.size() - 1), digest);
}

ScriptError Evaluation::check_signature(BytesView signature, BytesView key, bool& is_valid) {
  if (kind_ == ScriptKind::tapscript) return check_tapscript_signature(signature, key, is_valid);
  Bytes script(signed_script_);
  if (const ScriptError error = remove_signature(script, signature); error != ok) return error;
  if (const ScriptError error = check_encodings(signature, key); error != ok) return error;
  is_valid = verify_signature(signature, key, script);
  return !is_valid && has(verify::nullfail) && !signature.empty() ? nullfail : ok;
}

ScriptError Evaluation::check_tapscript_signature(BytesView signature, BytesView key, bool& is_valid) {
  is_valid = !signature.empty();
  if (is_valid) {
    tapscript_->weight_left -= signature_weight;
    if (tapscript_->weight_left < 0) return tapscript_validation_weight;
  }
  if (key.empty()) return tapscript_empty_pubkey;
  if (key.size() != sizeof(Hash)) {  // left for later kinds of keys: every signature is valid
    return has(verify::discourage_upgradable_pubkeytype) ? discourage_upgradable_pubkeytype : ok;
  }
  if (!is_valid) return ok;
  return check_schnorr(spending_, input_, from_bytes<Hash>(key), signature, tapscript_->signed_context);
}

ScriptError Evaluation::check_one_signature(uint8_t opcode) {
  if (stack_.size() < 2) return invalid_stack_operation;
  bool is_valid = false;
  if (const ScriptError error = check_signature(top(1), top(), is_valid); error != ok) return error;
  pop(2);
  push(is_valid);
  return opcode == op_checksig ? ok : verify_top(checksigverify);
}

ScriptError Evaluation::add_signature() {
  if (kind_ != ScriptKind::tapscript) return bad_opcode;
  if (stack_.size() < 3) return invalid_stack_operation;
  const auto count = number(1);
  if (!count) return scriptnum;
  bool is_valid = false;
  if (const ScriptError error = check_signature(top(2), top(), is_valid); error != ok) return error;
  pop(3);
  push(format_number(*count + (is_valid ? 1 : 0)));
  return ok;
}

/// On the stack, from the top: the number of keys, the keys, the number of signatures, the signatures, and one item
/// more, which the first version took by mistake.
ScriptError Evaluation::check_multisig(uint8_t opcode) {
  if (kind_ == ScriptKind::tapscript) return tapscript_checkmultisig;
  if (stack_.empty()) return invalid_stack_operation;
  const auto keys = number();
  if (!keys) return scriptnum;
  if (*keys < 0 || *keys > multisig_keys_max) return pubkey_count;
  operations_ += static_cast<int>(*keys);
  if (operations_ > operations_max) return op_count;
  const size_t below_keys = 1 + static_cast<size_t>(*keys);
  if (stack_.size() <= below_keys) return invalid_stack_operation;
  const auto signatures = number(below_keys);
  if (!signatures) return scriptnum;
  if (*signatures < 0 || *signatures > *keys) return sig_count;
  const size_t below_signatures = below_keys + 1 + static_cast<size_t>(*signatures);
  if (stack_.size() <= below_signatures) return invalid_stack_operation;

  bool is_valid = false;
  if (const ScriptError error = match_signatures(*keys, *signatures, is_valid); error != ok) return error;
  for (size_t depth = below_keys + 1; depth < below_signatures; ++depth) {
    if (!is_valid && has(verify::nullfail) && !top(depth).empty()) return nullfail;
  }
  if (has(verify::nulldummy) && !top(below_signatures).empty()) return sig_nulldummy;
  pop(below_signatures + 1);
  push(is_valid);
  return opcode == op_checkmultisig ? ok : verify_top(checkmultisigverify);
}

/// Signatures stand in the order of their keys, so one pass over the keys finds them all.
ScriptError Evaluation::match_signatures(size_t keys, size_t signatures, bool& is_valid) {
  size_t key = 1, signature = keys + 2;  // depths on the stack
  Bytes script(signed_script_);
  for (size_t i = 0; i < signatures; ++i) {
    if (const ScriptError error = remove_signature(script, top(signature + i)); error != ok) return error;
  }
  while (signatures > 0 && signatures <= keys) {
    if (const ScriptError error = check_encodings(top(signature), top(key)); error != ok) return error;
    if (verify_signature(top(signature), top(key), script)) {
      ++signature;
      --signatures;
    }
    ++key;
    --keys;
  }
  is_valid = signatures == 0;
  return ok;
}

}  // namespace asterism::bitcoin
