#include "services/ledgers/evm/signature.h"

#include <secp256k1_recovery.h>

#include "services/ledgers/evm/keccak.h"
#include "services/ledgers/extended_key.h"

namespace asterism::ledgers {
namespace {

Address address_of(const secp256k1_pubkey& key) {
  unsigned char bytes[65];
  size_t size = sizeof bytes;
  secp256k1_ec_pubkey_serialize(curve(), bytes, &size, &key, SECP256K1_EC_UNCOMPRESSED);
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
      secp256k1_ecdsa_recoverable_signature_parse_compact(curve(), &parsed, compact, signature.odd_y) == 0 ||
      secp256k1_ecdsa_recover(curve(), &key, &parsed, digest.bytes.data()) == 0) {
    return std::nullopt;
  }
  return address_of(key);
}

std::optional<Address> address_of_key(const Hash& private_key) {
  secp256k1_pubkey key;
  if (secp256k1_ec_pubkey_create(curve(), &key, private_key.bytes.data()) == 0) return std::nullopt;
  return address_of(key);
}

std::optional<Signature> sign(const Hash& digest, const Hash& private_key) {
  secp256k1_ecdsa_recoverable_signature made;
  if (secp256k1_ecdsa_sign_recoverable(curve(), &made, digest.bytes.data(), private_key.bytes.data(), nullptr,
                                       nullptr) == 0) {
    return std::nullopt;
  }
  unsigned char compact[64];
  int id = 0;
  secp256k1_ecdsa_recoverable_signature_serialize_compact(curve(), compact, &id, &made);
  return Signature{load_uint256(compact), load_uint256(compact + 32), (id & 1) != 0};
}

}  // namespace asterism::ledgers
