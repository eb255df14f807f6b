#include "services/ledgers/evm/signature.h"

#include <secp256k1_recovery.h>

#include "services/ledgers/evm/keccak.h"

namespace asterism::ledgers {
namespace {

const secp256k1_context* context() {
  static const secp256k1_context* const context = secp256k1_context_create(SECP256K1_CONTEXT_NONE);
  return context;
}

Address address_of(const secp256k1_pubkey& key) {
  unsigned char bytes[65];
  size_t size = sizeof bytes;
  secp256k1_ec_pubkey_serialize(context(), bytes, &size, &key, SECP256K1_EC_UNCOMPRESSED);
  const BytesView point{reinterpret_cast<const char*>(bytes) + 1, size - 1};
  return from_bytes<Address>(keccak256(point).view().substr(12));
}

}  // namespace

std::optional<Address> recover_signer(const Hash& digest, const Signature& signature) {
  unsigned char compact[64];
  store_uint256(compact, signature.r);
  store_uint256(compact + 32, signature.s);
  secp256k1_ecdsa_recoverable_signature parsed;
  secp256k1_pubkey key;
  if (!signature.r || !signature.s ||
      secp256k1_ecdsa_recoverable_signature_parse_compact(context(), &parsed, compact, signature.odd_y) == 0 ||
      secp256k1_ecdsa_recover(context(), &key, &parsed, digest.bytes.data()) == 0) {
    return std::nullopt;
  }
  return address_of(key);
}

std::optional<Address> address_of_key(const Hash& private_key) {
  secp256k1_pubkey key;
  if (secp256k1_ec_pubkey_create(context(), &key, private_key.bytes.data()) == 0) return std::nullopt;
  return address_of(key);
}

std::optional<Signature> sign(const Hash& digest, const Hash& private_key) {
  secp256k1_ecdsa_recoverable_signature made;
  if (secp256k1_ecdsa_sign_recoverable(context(), &made, digest.bytes.data(), private_key.bytes.data(), nullptr,
                                       nullptr) == 0) {
    return std::nullopt;
  }
  unsigned char compact[64];
  int id = 0;
  secp256k1_ecdsa_recoverable_signature_serialize_compact(context(), compact, &id, &made);
  return Signature{load_uint256(compact), load_uint256(compact + 32), (id & 1) != 0};
}

}  // namespace asterism::ledgers
