#include "services/content/libp2p/noise_handshake.h"

#include <openssl/err.h>

#include "engine/base/digest.h"
#include "engine/base/proto_fields.h"
#include "services/content/identity/openssl.h"

namespace asterism::content {

namespace {

/// It is as long as a hash, so it is the first hash as it stands.
constexpr std::string_view noise_pattern = "Noise_XX_25519_ChaChaPoly_SHA256";
constexpr std::string_view static_key_context = "noise-libp2p-static-key:";
constexpr size_t x25519_bytes = 32;
constexpr uint64_t identity_key_field = 1, identity_signature_field = 2;

std::pair<Bytes, Bytes> derive_two_keys(BytesView chaining_key, BytesView material) {
  const Bytes key = hmac_sha256(chaining_key, material);
  const Bytes first = hmac_sha256(key, "\x01");
  return {first, hmac_sha256(key, first + '\x02')};
}

Bytes new_x25519_secret(const PrivateKey& identity, Random& random) {
  Bytes numbers;
  while (numbers.size() < x25519_bytes) ByteWriter(numbers).u64_le(random.next());
  return hmac_sha256(identity.seed(), numbers);
}

OpenSsl<EVP_PKEY> x25519_key(BytesView secret) {
  OpenSsl<EVP_PKEY> key(EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, nullptr, octets(secret), secret.size()));
  ASSERT(key != nullptr);
  return key;
}

Bytes x25519_public(BytesView secret) {
  Bytes bytes(x25519_bytes, '\0');
  size_t size = bytes.size();
  const int done = EVP_PKEY_get_raw_public_key(x25519_key(secret).get(), writable_octets(bytes.data()), &size);
  ASSERT(done == 1);
  return bytes;
}

}  // namespace

NoiseHandshake::NoiseHandshake(const PrivateKey& identity, bool is_initiator, Random& random)
    : identity_(identity),
      is_initiator_(is_initiator),
      ephemeral_secret_(new_x25519_secret(identity, random)),
      static_secret_(new_x25519_secret(identity, random)),
      hash_(noise_pattern),
      chaining_key_(noise_pattern) {
  constexpr BytesView prologue;
  mix_hash(prologue);
}

Result<Bytes> NoiseHandshake::write() {
  ASSERT(!is_done() && is_our_turn());
  const int number = ++messages_;
  Bytes message;
  if (number < 3) {
    message = x25519_public(ephemeral_secret_);
    mix_hash(message);
  }
  if (number == 1) {
    constexpr BytesView no_payload;
    mix_hash(no_payload);
    return message;
  }
  if (number == 2) TRY_STATUS(mix_shared_secret(ephemeral_secret_, remote_ephemeral_));
  const Bytes static_public = x25519_public(static_secret_);
  message += encrypt(static_public);
  TRY_STATUS(mix_shared_secret(static_secret_, remote_ephemeral_));
  message += encrypt(payload(static_public));
  return message;
}

Status NoiseHandshake::read(BytesView message) {
  ASSERT(!is_done() && !is_our_turn());
  const int number = ++messages_;
  ByteReader in(message);
  if (number < 3) {
    remote_ephemeral_ = in.raw(x25519_bytes);
    if (in.failed()) return fail(ErrorCode::corrupt, "a message of Noise is too short");
    mix_hash(remote_ephemeral_);
  }
  if (number == 1) {
    mix_hash(in.rest());
    return {};
  }
  if (number == 2) TRY_STATUS(mix_shared_secret(ephemeral_secret_, remote_ephemeral_));
  TRY(const Bytes static_public, decrypt(in.raw(x25519_bytes + NoiseCipher::tag_bytes)));
  TRY_STATUS(mix_shared_secret(ephemeral_secret_, static_public));
  TRY(const Bytes proof, decrypt(in.rest()));
  return check_payload(proof, static_public);
}

NoiseHandshake::Ciphers NoiseHandshake::split() const {
  ASSERT(is_done());
  const auto [of_initiator, of_responder] = derive_two_keys(chaining_key_, "");
  return {.sending = NoiseCipher(is_initiator_ ? of_initiator : of_responder),
          .receiving = NoiseCipher(is_initiator_ ? of_responder : of_initiator)};
}

void NoiseHandshake::mix_hash(BytesView bytes) { hash_ = sha256(hash_.append(bytes)); }

Status NoiseHandshake::mix_shared_secret(BytesView secret_key, BytesView public_key) {
  const OpenSsl<EVP_PKEY> ours = x25519_key(secret_key);
  const OpenSsl<EVP_PKEY> theirs(
      EVP_PKEY_new_raw_public_key(EVP_PKEY_X25519, nullptr, octets(public_key), public_key.size()));
  const OpenSsl<EVP_PKEY_CTX> context(EVP_PKEY_CTX_new(ours.get(), nullptr));
  Bytes shared(x25519_bytes, '\0');
  size_t size = shared.size();
  const bool derived = EVP_PKEY_derive_init(context.get()) == 1 &&
                       EVP_PKEY_derive_set_peer(context.get(), theirs.get()) == 1 &&
                       EVP_PKEY_derive(context.get(), writable_octets(shared.data()), &size) == 1;
  if (!derived) {
    ERR_clear_error();
    return fail(ErrorCode::corrupt, "the peer's key for Noise is a point of small order");
  }
  auto [chaining_key, cipher_key] = derive_two_keys(chaining_key_, shared);
  chaining_key_ = std::move(chaining_key);
  cipher_.emplace(cipher_key);
  return {};
}

Bytes NoiseHandshake::encrypt(BytesView plaintext) {
  Bytes ciphertext = cipher_->seal(plaintext, hash_);
  mix_hash(ciphertext);
  return ciphertext;
}

Result<Bytes> NoiseHandshake::decrypt(BytesView ciphertext) {
  Bytes copy(ciphertext);
  TRY(const BytesView plaintext, cipher_->open(copy, hash_));
  mix_hash(ciphertext);
  return Bytes(plaintext);
}

Bytes NoiseHandshake::payload(BytesView static_public) const {
  Bytes bytes;
  ByteWriter out(bytes);
  write_bytes_field(out, identity_key_field, identity_.public_key().encode());
  write_bytes_field(out, identity_signature_field, identity_.sign(Bytes(static_key_context).append(static_public)));
  return bytes;
}

Status NoiseHandshake::check_payload(BytesView bytes, BytesView static_public) {
  BytesView encoded_key, signature;
  ProtoReader field(bytes);
  while (field.next()) {
    if (field.is_bytes(identity_key_field)) encoded_key = field.bytes();
    if (field.is_bytes(identity_signature_field)) signature = field.bytes();
  }
  const Result<PublicKey> key = PublicKey::decode(encoded_key);
  if (field.failed() || !key || !key->verify(Bytes(static_key_context).append(static_public), signature))
    return fail(ErrorCode::corrupt, "the peer has not proved its identity");
  remote_ = PeerId::of(*key);
  return {};
}

}  // namespace asterism::content
