#include "services/ledgers/extended_key.h"

#include <openssl/evp.h>

#include <algorithm>
#include <ranges>

#include "engine/base/assert.h"
#include "engine/base/digest.h"

namespace asterism::ledgers {
namespace {

constexpr size_t mnemonic_bytes_max = 1024;
constexpr int seed_rounds = 2048;

/// The halves of HMAC-SHA512.
std::pair<Hash, Hash> hmac_halves(BytesView key, BytesView message) {
  const Bytes mac = hmac_of(Digest::sha512, key, message);
  return {from_bytes<Hash>(mac), from_bytes<Hash>(mac.substr(sizeof(Hash)))};
}

Bytes compress_point(const secp256k1_pubkey& point) {
  FixedBytes<33> key;
  size_t size = key.bytes.size();
  secp256k1_ec_pubkey_serialize(curve(), key.bytes.data(), &size, &point, SECP256K1_EC_COMPRESSED);
  return Bytes(key.view());
}

}  // namespace

std::optional<ExtendedKey> ExtendedKey::of_private(const Hash& private_key, const Hash& chain_code) {
  secp256k1_pubkey point;
  if (secp256k1_ec_pubkey_create(curve(), &point, private_key.bytes.data()) == 0) return std::nullopt;
  return ExtendedKey{chain_code, compress_point(point), private_key};
}

Result<ExtendedKey> ExtendedKey::of_mnemonic(std::string_view words) {
  std::string phrase;
  size_t count = 0;
  for (const auto word : std::views::split(words, ' ')) {
    if (!word.empty()) phrase.append(count++ == 0 ? "" : " ").append(std::string_view(word));
  }
  const bool is_plain = std::ranges::all_of(phrase, [](char c) { return c == ' ' || (c >= 'a' && c <= 'z'); });
  if (!is_plain || count < 12 || count > 24 || count % 3 != 0 || phrase.size() > mnemonic_bytes_max)
    return fail(ErrorCode::invalid_argument, "a mnemonic has 12, 15, 18, 21 or 24 words of the letters a to z");
  constexpr BytesView salt = "mnemonic";
  FixedBytes<64> seed;
  ASSERT(PKCS5_PBKDF2_HMAC(phrase.data(), static_cast<int>(phrase.size()), octets(salt), salt.size(), seed_rounds,
                           EVP_sha512(), sizeof seed.bytes, seed.bytes.data()) == 1);
  const auto [key, code] = hmac_halves("Bitcoin seed", seed.view());
  if (auto master = of_private(key, code)) return std::move(*master);
  return fail(ErrorCode::invalid_argument, "this mnemonic gives no key");
}

std::optional<ExtendedKey> ExtendedKey::child(uint32_t number) const {
  if (number >= hardened && !private_key) return std::nullopt;
  Bytes message = number >= hardened ? '\0' + Bytes(private_key->view()) : public_key;
  ByteWriter(message).u32_be(number);
  const auto [tweak, code] = hmac_halves(chain_code.view(), message);
  if (private_key) {
    Hash key = *private_key;
    if (secp256k1_ec_seckey_tweak_add(curve(), key.bytes.data(), tweak.bytes.data()) == 0) return std::nullopt;
    return of_private(key, code);
  }
  secp256k1_pubkey point;
  if (secp256k1_ec_pubkey_parse(curve(), &point, octets(public_key), public_key.size()) == 0 ||
      secp256k1_ec_pubkey_tweak_add(curve(), &point, tweak.bytes.data()) == 0)
    return std::nullopt;
  return ExtendedKey{code, compress_point(point)};
}

}  // namespace asterism::ledgers
