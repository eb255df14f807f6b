#include "front/access/scram.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>

#include <charconv>
#include <span>
#include <vector>

#include "engine/base/assert.h"
#include "engine/base/base64.h"
#include "engine/base/digest.h"
#include "front/access/saslprep.h"

namespace asterism {
namespace {

constexpr uint32_t iterations_least = 4'096, iterations_most = 10'000'000;

const unsigned char* octets(BytesView bytes) { return reinterpret_cast<const unsigned char*>(bytes.data()); }
unsigned char* octets(Bytes& bytes) { return reinterpret_cast<unsigned char*>(bytes.data()); }

const EVP_MD* algorithm_of(ScramHash hash) { return hash == ScramHash::sha256 ? EVP_sha256() : EVP_sha512(); }

Digest digest_kind(ScramHash hash) { return hash == ScramHash::sha256 ? Digest::sha256 : Digest::sha512; }

/// SaltedPassword := Hi(password, salt, i)
Bytes salted_password(std::string_view password, BytesView salt, uint32_t iterations, ScramHash hash) {
  Bytes out(digest_bytes(hash), '\0');
  const int done =
      PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()), octets(salt), static_cast<int>(salt.size()),
                        static_cast<int>(iterations), algorithm_of(hash), static_cast<int>(out.size()), octets(out));
  ASSERT(done == 1);
  return out;
}

}  // namespace

std::string_view mechanism_name(ScramHash hash) {
  return hash == ScramHash::sha256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512";
}

size_t digest_bytes(ScramHash hash) { return hash == ScramHash::sha256 ? 32 : 64; }

Bytes hmac(ScramHash hash, BytesView key, BytesView text) { return hmac_of(digest_kind(hash), key, text); }

Bytes digest(ScramHash hash, BytesView text) { return digest_of(digest_kind(hash), text); }

PasswordVerifier verifier_from_salted(BytesView salted, BytesView salt, uint32_t iterations, ScramHash hash) {
  return {Bytes(salt), iterations, digest(hash, hmac(hash, salted, "Client Key")), hmac(hash, salted, "Server Key"),
          hash};
}

PasswordVerifier make_verifier(std::string_view password, BytesView salt, uint32_t iterations, ScramHash hash) {
  return verifier_from_salted(salted_password(password, salt, iterations, hash), salt, iterations, hash);
}

PasswordVerifier make_new_verifier(std::string_view password, BytesView salt, uint32_t iterations, ScramHash hash) {
  PasswordVerifier verifier = make_verifier(password, salt, iterations, hash);
  const std::string prepared = saslprep(password);
  if (prepared == password) return verifier;
  PasswordVerifier of_prepared = make_verifier(prepared, salt, iterations, hash);
  verifier.prepared_stored_key = std::move(of_prepared.stored_key);
  verifier.prepared_server_key = std::move(of_prepared.server_key);
  return verifier;
}

bool password_fits(const PasswordVerifier& verifier, std::string_view password) {
  const PasswordVerifier given = make_verifier(password, verifier.salt, verifier.iterations, verifier.hash);
  return equal_in_constant_time(given.stored_key, verifier.stored_key);
}

bool equal_in_constant_time(BytesView a, BytesView b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

std::string format_verifier(const PasswordVerifier& verifier) {
  std::string text =
      fmt::format("{}${}:{}${}:{}", mechanism_name(verifier.hash), verifier.iterations, to_base64(verifier.salt),
                  to_base64(verifier.stored_key), to_base64(verifier.server_key));
  if (verifier.prepared_stored_key.empty()) return text;
  return fmt::format("{}${}:{}", text, to_base64(verifier.prepared_stored_key),
                     to_base64(verifier.prepared_server_key));
}

Result<PasswordVerifier> parse_verifier(std::string_view text) {
  // mechanism $ iterations : salt $ stored : server, and perhaps $ prepared stored : prepared server
  std::vector<std::string_view> parts;
  for (const char separator : std::string_view("$:$:$:")) {
    const size_t end = text.find(separator);
    if (end == std::string_view::npos) break;
    parts.push_back(text.substr(0, end));
    text.remove_prefix(end + 1);
  }
  parts.push_back(text);
  if (parts.size() != 5 && parts.size() != 7)
    return fail(ErrorCode::invalid_argument, "this is no SCRAM-SHA-256 verifier");
  PasswordVerifier verifier;
  if (parts[0] == mechanism_name(ScramHash::sha512)) verifier.hash = ScramHash::sha512;
  const size_t hash_bytes = digest_bytes(verifier.hash);
  const char* end = parts[1].data() + parts[1].size();
  const auto number = std::from_chars(parts[1].data(), end, verifier.iterations);
  const auto read_key = [&](size_t part, Bytes& key) {
    return part >= parts.size() || (from_base64(parts[part], key) && key.size() == hash_bytes);
  };
  const bool fits = parts[0] == mechanism_name(verifier.hash) && number.ec == std::errc() && number.ptr == end &&
                    verifier.iterations >= iterations_least && verifier.iterations <= iterations_most &&
                    from_base64(parts[2], verifier.salt) && read_key(3, verifier.stored_key) &&
                    read_key(4, verifier.server_key) && read_key(5, verifier.prepared_stored_key) &&
                    read_key(6, verifier.prepared_server_key);
  if (!fits) return fail(ErrorCode::invalid_argument, "this is no SCRAM-SHA-256 verifier");
  return verifier;
}

std::string format_new_verifiers(std::string_view password, BytesView salt) {
  constexpr ScramHash other = ScramHash::sha512;
  return format_verifier(make_new_verifier(password, salt, password_iterations, ScramHash::sha256)) + ' ' +
         format_verifier(make_new_verifier(password, salt, iterations_for(other), other));
}

Result<VerifierPair> parse_verifiers(std::string_view text) {
  const size_t space = text.find(' ');
  VerifierPair pair;
  TRY(pair.password, parse_verifier(text.substr(0, space)));
  if (space != std::string_view::npos) {
    TRY(pair.other_password, parse_verifier(text.substr(space + 1)));
  }
  if (pair.password.hash != ScramHash::sha256 ||
      (pair.other_password && pair.other_password->hash != ScramHash::sha512))
    return fail(ErrorCode::invalid_argument,
                "a SCRAM-SHA-256 verifier comes first, and only one of SHA-512 may follow");
  return pair;
}

}  // namespace asterism
