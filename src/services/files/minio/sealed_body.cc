#include "services/files/minio/sealed_body.h"

#include <argon2.h>
#include <openssl/evp.h>

#include <memory>

namespace asterism::minio {

namespace {

constexpr size_t salt_bytes = 32, nonce_bytes = 8, chunk_tag_bytes = 16;
constexpr uint8_t with_aes_gcm = 0, with_chacha20_poly1305 = 1;

using CipherContext = std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)>;

std::optional<Bytes> derive_body_key(Bytes secret, Bytes salt) {
  constexpr size_t key_bytes = 32;
  Bytes key(key_bytes, '\0');
  argon2_context context{};
  context.out = reinterpret_cast<uint8_t*>(key.data());
  context.outlen = key_bytes;
  context.pwd = reinterpret_cast<uint8_t*>(secret.data());
  context.pwdlen = static_cast<uint32_t>(secret.size());
  context.salt = reinterpret_cast<uint8_t*>(salt.data());
  context.saltlen = static_cast<uint32_t>(salt.size());
  context.t_cost = 1;
  context.m_cost = 64 << 10;  // KiB
  context.lanes = 4;
  context.threads = 1;
  context.version = ARGON2_VERSION_13;
  if (argon2id_ctx(&context) != ARGON2_OK) return std::nullopt;
  return key;
}

/// The chunk's number follows the nonce, in four bytes with the lowest first.
CipherContext begin_chunk(const EVP_CIPHER* cipher, BytesView key, BytesView nonce, char number, bool encrypts) {
  CipherContext context(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
  const Bytes whole_nonce = Bytes(nonce) + Bytes{number, 0, 0, 0};
  if (context && EVP_CipherInit_ex(context.get(), cipher, nullptr, octets(key), octets(whole_nonce), encrypts) != 1)
    context.reset();
  return context;
}

/// What every chunk authenticates: a byte that marks the last one, and the tag of an empty chunk 0.
std::optional<Bytes> associated_of_last(const EVP_CIPHER* cipher, BytesView key, BytesView nonce) {
  const CipherContext context = begin_chunk(cipher, key, nonce, 0, true);
  Bytes associated(1 + chunk_tag_bytes, '\x80');
  unsigned char nothing[1];
  int size = 0;
  if (!context || EVP_CipherFinal_ex(context.get(), nothing, &size) != 1) return std::nullopt;
  if (EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_AEAD_GET_TAG, chunk_tag_bytes, &associated[1]) != 1)
    return std::nullopt;
  return associated;
}

}  // namespace

Result<Bytes> open_sealed_body(BytesView body, BytesView secret) {
  const auto malformed = fail(ErrorCode::invalid_argument, "the body is not encrypted with the sender's secret");
  ByteReader in(body);
  const BytesView salt = in.raw(salt_bytes);
  const uint8_t algorithms = in.u8();
  const BytesView nonce = in.raw(nonce_bytes);
  constexpr size_t head_bytes = salt_bytes + 1 + nonce_bytes;
  if (body.size() < head_bytes + chunk_tag_bytes || body.size() > sealed_body_bytes_max) return malformed;
  if (algorithms != with_aes_gcm && algorithms != with_chacha20_poly1305)
    return fail(ErrorCode::invalid_argument, "the body's key is not derived by Argon2id");
  const BytesView encrypted = body.substr(head_bytes, body.size() - head_bytes - chunk_tag_bytes);
  Bytes tag(body.substr(body.size() - chunk_tag_bytes));

  const std::optional<Bytes> key = derive_body_key(Bytes(secret), Bytes(salt));
  if (!key) return fail(ErrorCode::overloaded, "there is no memory to derive the body's key");
  const EVP_CIPHER* cipher = algorithms == with_aes_gcm ? EVP_aes_256_gcm() : EVP_chacha20_poly1305();
  const std::optional<Bytes> associated = associated_of_last(cipher, *key, nonce);
  const CipherContext context = begin_chunk(cipher, *key, nonce, 1, false);
  if (!associated || !context) return fail(ErrorCode::internal, "OpenSSL lacks the body's cipher");
  Bytes plain(encrypted.size(), '\0');
  auto* const out = reinterpret_cast<unsigned char*>(plain.data());
  int size = 0;
  const bool is_authentic =
      EVP_CipherUpdate(context.get(), nullptr, &size, octets(*associated), static_cast<int>(associated->size())) == 1 &&
      EVP_CipherUpdate(context.get(), out, &size, octets(encrypted), static_cast<int>(encrypted.size())) == 1 &&
      EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_AEAD_SET_TAG, chunk_tag_bytes, tag.data()) == 1 &&
      EVP_CipherFinal_ex(context.get(), out + plain.size(), &size) == 1;
  if (!is_authentic) return malformed;
  return plain;
}

}  // namespace asterism::minio
