#include "services/ledgers/bitcoin/signer.h"

#include "services/ledgers/bitcoin/output_form.h"
#include "services/ledgers/bitcoin/script.h"
#include "services/ledgers/bitcoin/signature.h"

namespace asterism::bitcoin {
namespace {

/// What a script finds on its stack, the first at the bottom.
using Items = std::vector<Bytes>;

class InputSigner {
 public:
  InputSigner(const Spending& spending, size_t input, const KeyRing& keys, uint8_t hash_type,
              PartialSignatures& partial)
      : spending_(spending), input_(input), keys_(keys), hash_type_(hash_type), partial_(partial) {}

  /// False where a key or a script is missing.
  bool sign(Input& to) const {
    const Bytes& script = spending_.spent(input_).script;
    const OutputForm form = parse_output(script);
    if (form.type == OutputType::scripthash) return sign_script_hash(from_bytes<Hash160>(form.data[0]), to);
    if (parse_witness_program(script)) return sign_witness(form, to);
    const auto items = satisfy(form, script, false);
    if (items) to.script = pushes(*items);
    return items.has_value();
  }

 private:
  static Bytes pushes(const Items& items) {
    Bytes script;
    for (const Bytes& item : items) write_push(script, item);
    return script;
  }

  bool sign_script_hash(const Hash160& hash, Input& to) const {
    const Bytes* script = keys_.script(hash);
    if (script == nullptr) return false;
    const OutputForm form = parse_output(*script);
    if (parse_witness_program(*script)) {
      if (!sign_witness(form, to)) return false;
      to.script = pushes({*script});
      return true;
    }
    auto items = satisfy(form, *script, false);
    if (!items) return false;
    items->push_back(*script);
    to.script = pushes(*items);
    return true;
  }

  bool sign_witness(const OutputForm& form, Input& to) const {
    std::optional<Items> items;
    if (form.type == OutputType::witness_v0_keyhash) {
      const auto key_hash = from_bytes<Hash160>(form.data[0]);
      const Bytes script = pay_to_key_hash(key_hash);
      items = satisfy(parse_output(script), script, true);
    } else if (form.type == OutputType::witness_v0_scripthash) {
      const Bytes* script = keys_.script(ripemd160(form.data[0]));
      if (script != nullptr) items = satisfy(parse_output(*script), *script, true);
      if (items) items->push_back(*script);
    } else if (form.type == OutputType::witness_v1_taproot) {
      items = sign_taproot(from_bytes<Hash>(form.data[0]));
    }
    if (items) to.witness = std::move(*items);
    return items.has_value();
  }

  /// The public key and its signature, which is made unless it is there. Null without the key.
  const std::pair<const Bytes, Bytes>* signature_of(const Hash160& key_hash, const Bytes& script,
                                                    bool is_witness) const {
    for (const auto& known : partial_.by_public_key)
      if (hash160(known.first) == key_hash) return &known;
    const Hash* key = keys_.key(key_hash);
    if (key == nullptr) return nullptr;
    const Hash digest = is_witness ? witness_signature_hash(spending_, input_, script, hash_type_)
                                   : legacy_signature_hash(spending_.transaction(), input_, script, hash_type_);
    const auto signature = sign_ecdsa(*key, digest);
    if (!signature) return nullptr;
    return &*partial_.by_public_key.emplace(*compressed_public_key(*key), *signature + static_cast<char>(hash_type_))
                 .first;
  }

  std::optional<Items> satisfy(const OutputForm& form, const Bytes& script, bool is_witness) const {
    if (form.type == OutputType::pubkey) {
      const auto* found = signature_of(hash160(form.data[0]), script, is_witness);
      return found != nullptr ? std::optional(Items{found->second}) : std::nullopt;
    }
    if (form.type == OutputType::pubkeyhash) {
      const auto* found = signature_of(from_bytes<Hash160>(form.data[0]), script, is_witness);
      return found != nullptr ? std::optional(Items{found->second, found->first}) : std::nullopt;
    }
    if (form.type != OutputType::multisig) return std::nullopt;
    Items items{Bytes()};  // OP_CHECKMULTISIG takes one more than it needs
    for (const Bytes& public_key : form.data) {
      if (items.size() > form.signatures) break;
      if (const auto* found = signature_of(hash160(public_key), script, is_witness)) items.push_back(found->second);
    }
    return items.size() > form.signatures ? std::optional(std::move(items)) : std::nullopt;
  }

  std::optional<Items> sign_taproot(const Hash& output_key) const {
    if (!partial_.taproot.empty()) return Items{partial_.taproot};
    const Hash* key = keys_.taproot_key(output_key);
    const uint8_t type = hash_type_ == sign_all ? sign_default : hash_type_;
    const auto digest = taproot_signature_hash(spending_, input_, type, {});
    if (key == nullptr || !digest) return std::nullopt;
    auto signature = sign_schnorr(*key, *digest);
    if (!signature) return std::nullopt;
    if (type != sign_default) signature->push_back(static_cast<char>(type));
    partial_.taproot = *signature;
    return Items{std::move(*signature)};
  }

  const Spending& spending_;
  const size_t input_;
  const KeyRing& keys_;
  const uint8_t hash_type_;
  PartialSignatures& partial_;
};

template <class Map>
const typename Map::mapped_type* find_in(const Map& map, const typename Map::key_type& key) {
  const auto found = map.find(key);
  return found == map.end() ? nullptr : &found->second;
}

}  // namespace

bool KeyRing::add(const Hash& private_key) {
  const auto public_key = compressed_public_key(private_key);
  if (!public_key) return false;
  const Hash160 key_hash = hash160(*public_key);
  keys_[key_hash] = private_key;
  add_script(pay_to_witness(0, key_hash.view()));
  const auto output_key = taproot_output_key(from_bytes<Hash>(BytesView(*public_key).substr(1)), std::nullopt);
  if (output_key) taproot_keys_[output_key->x] = *taproot_private_key(private_key);
  return true;
}

void KeyRing::add_script(Bytes script) {
  const Hash160 hash = hash160(script);
  scripts_.insert_or_assign(hash, std::move(script));
}

const Hash* KeyRing::key(const Hash160& key_hash) const { return find_in(keys_, key_hash); }
const Hash* KeyRing::taproot_key(const Hash& output_key) const { return find_in(taproot_keys_, output_key); }
const Bytes* KeyRing::script(const Hash160& script_hash) const { return find_in(scripts_, script_hash); }

ScriptError sign_input(Transaction& transaction, const Spending& spending, size_t input, const KeyRing& keys,
                       uint8_t hash_type, PartialSignatures* partial) {
  if (verify_input(spending, input, verify::standard) == ScriptError::ok) return ScriptError::ok;
  PartialSignatures own;
  InputSigner(spending, input, keys, hash_type, partial != nullptr ? *partial : own).sign(transaction.inputs[input]);
  return verify_input(spending, input, verify::standard);
}

}  // namespace asterism::bitcoin
