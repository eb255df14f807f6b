// Signs transactions with the keys at hand.
#pragma once

#include <map>

#include "services/ledgers/bitcoin/interpreter.h"

namespace asterism::bitcoin {

class KeyRing {
 public:
  /// False where it is no private key.
  bool add(const Hash& private_key);
  /// One that outputs have only a hash of.
  void add_script(Bytes script);

  /// By the hash of the compressed public key, as outputs have it; nullptr where there is none.
  const Hash* key(const Hash160& key_hash) const;
  const Hash* taproot_key(const Hash& output_key) const;
  const Bytes* script(const Hash160& script_hash) const;

 private:
  std::map<Hash160, Hash> keys_;
  std::map<Hash, Hash> taproot_keys_;  // output key → its private key
  std::map<Hash160, Bytes> scripts_;
};

/// The signatures of an input that several signers collect, each with its hash type.
struct PartialSignatures {
  std::map<Bytes, Bytes> by_public_key{};
  Bytes taproot{};
};

/// Writes the input's script and witness, for outputs of the usual forms. `transaction` is what `spending` is about;
/// the error is what is still wrong. An input that was whole before stays as it is. Signatures in `partial` are
/// used, and new ones are added to it.
ScriptError sign_input(Transaction& transaction, const Spending& spending, size_t input, const KeyRing& keys,
                       uint8_t hash_type = sign_all, PartialSignatures* partial = nullptr);

}  // namespace asterism::bitcoin
