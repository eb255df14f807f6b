#include "services/content/identity/keys.h"

#include <openssl/err.h>
#include <openssl/x509.h>

#include "engine/base/assert.h"
#include "engine/base/proto_fields.h"
#include "services/content/identity/openssl.h"

namespace asterism::content {

namespace {

constexpr uint64_t key_type_field = 1, key_data_field = 2;
constexpr size_t ed25519_key_bytes = 32, ed25519_signature_bytes = 64;
constexpr int rsa_bits_min = 2048, rsa_bits_max = 8192;
/// The DER of a SubjectPublicKeyInfo on the curve secp256k1, up to its compressed point.
constexpr char secp256k1_der[] =
    "\x30\x36\x30\x10\x06\x07\x2a\x86\x48\xce\x3d\x02\x01\x06\x05\x2b\x81\x04\x00\x0a\x03\x22\x00";

OpenSsl<EVP_PKEY> key_of_der(BytesView der, int algorithm) {
  const unsigned char* at = octets(der);
  OpenSsl<EVP_PKEY> key(d2i_PUBKEY(nullptr, &at, static_cast<long>(der.size())));
  if (!key || at != octets(der) + der.size() || EVP_PKEY_get_base_id(key.get()) != algorithm) return nullptr;
  return key;
}

OpenSsl<EVP_PKEY> usable_key(const PublicKey& key) {
  if (key.type == KeyType::ed25519)
    return OpenSsl<EVP_PKEY>(EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, nullptr, octets(key.data), key.data.size()));
  if (key.type == KeyType::secp256k1)
    return key_of_der(Bytes(secp256k1_der, sizeof secp256k1_der - 1) + key.data, EVP_PKEY_EC);
  if (key.type == KeyType::ecdsa) return key_of_der(key.data, EVP_PKEY_EC);
  OpenSsl<EVP_PKEY> rsa = key_of_der(key.data, EVP_PKEY_RSA);
  const int bits = rsa ? EVP_PKEY_get_bits(rsa.get()) : 0;
  if (bits < rsa_bits_min || bits > rsa_bits_max) return nullptr;
  return rsa;
}

OpenSsl<EVP_PKEY> key_of_seed(BytesView seed) {
  OpenSsl<EVP_PKEY> key(EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nullptr, octets(seed), seed.size()));
  ASSERT(key != nullptr);
  return key;
}

}  // namespace

Result<PublicKey> PublicKey::decode(BytesView bytes) {
  if (bytes.size() > bytes_max)
    return fail(ErrorCode::invalid_argument, "a public key has at most {} bytes", bytes_max);
  ProtoReader field(bytes);
  const bool has_type = field.next();
  const uint64_t type = field.value();
  if (!has_type || !field.next()) return fail(ErrorCode::invalid_argument, "the public key is malformed");
  if (type > static_cast<uint64_t>(KeyType::ecdsa))
    return fail(ErrorCode::invalid_argument, "the public key has the unknown type {}", type);
  PublicKey key{.type = static_cast<KeyType>(type), .data = Bytes(field.bytes())};
  // Another encoding of the same key would have another peer id.
  if (key.encode() != bytes) return fail(ErrorCode::invalid_argument, "the public key is malformed");
  if (key.type == KeyType::ed25519 && key.data.size() != ed25519_key_bytes)
    return fail(ErrorCode::invalid_argument, "an Ed25519 key has {} bytes", ed25519_key_bytes);
  return key;
}

Bytes PublicKey::encode() const {
  Bytes bytes;
  ByteWriter out(bytes);
  write_number_field(out, key_type_field, static_cast<uint64_t>(type));
  write_bytes_field(out, key_data_field, data);
  return bytes;
}

bool PublicKey::verify(BytesView message, BytesView signature) const {
  const OpenSsl<EVP_PKEY> key = usable_key(*this);
  const OpenSsl<EVP_MD_CTX> context(EVP_MD_CTX_new());
  const EVP_MD* digest = type == KeyType::ed25519 ? nullptr : EVP_sha256();
  const bool valid =
      key && EVP_DigestVerifyInit(context.get(), nullptr, digest, nullptr, key.get()) == 1 &&
      EVP_DigestVerify(context.get(), octets(signature), signature.size(), octets(message), message.size()) == 1;
  // TLS on this thread would take what is left in the queue for its own errors.
  ERR_clear_error();
  return valid;
}

PrivateKey::PrivateKey(BytesView seed) : seed_(seed), public_key_{.data = Bytes(ed25519_key_bytes, '\0')} {
  ASSERT(seed.size() == seed_bytes);
  size_t size = ed25519_key_bytes;
  const int done =
      EVP_PKEY_get_raw_public_key(key_of_seed(seed).get(), writable_octets(public_key_.data.data()), &size);
  ASSERT(done == 1);
}

Bytes PrivateKey::sign(BytesView message) const {
  const OpenSsl<EVP_PKEY> key = key_of_seed(seed_);
  const OpenSsl<EVP_MD_CTX> context(EVP_MD_CTX_new());
  Bytes signature(ed25519_signature_bytes, '\0');
  size_t size = signature.size();
  const bool done =
      EVP_DigestSignInit(context.get(), nullptr, nullptr, nullptr, key.get()) == 1 &&
      EVP_DigestSign(context.get(), writable_octets(signature.data()), &size, octets(message), message.size()) == 1;
  ASSERT(done);
  return signature;
}

}  // namespace asterism::content
