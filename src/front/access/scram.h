// Stored passwords: what SCRAM keeps of one (RFC 5802 section 3, RFC 7677). Pure, and slow by intent: run
// make_verifier and password_fits away from the core.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/base/bytes.h"
#include "engine/base/digest.h"
#include "engine/base/result.h"

namespace asterism {

/// The numbers are stored.
enum class ScramHash : uint8_t { sha256 = 0, sha512 = 1 };

/// "SCRAM-SHA-256" or "SCRAM-SHA-512".
std::string_view mechanism_name(ScramHash hash);
size_t digest_bytes(ScramHash hash);
Bytes digest(ScramHash hash, BytesView text);
Bytes hmac(ScramHash hash, BytesView key, BytesView text);

/// What a server stores: enough to check a password, too little to log in with.
struct PasswordVerifier {
  Bytes salt;
  uint32_t iterations = 0;
  Bytes stored_key, server_key;  // digest_bytes() each
  ScramHash hash = ScramHash::sha256;
  /// Of the password after SASLprep (RFC 4013), which clients of PostgreSQL apply and most of Kafka do not. Empty where
  /// that changes nothing, as in ASCII.
  Bytes prepared_stored_key{}, prepared_server_key{};

  bool operator==(const PasswordVerifier&) const = default;
};

/// 13 ms of a processor with SHA instructions. RFC 7677 section 4 asks for 4,096 at least.
inline constexpr uint32_t password_iterations = 65'536;
/// SHA-512 gets a quarter of the iterations, which take about as long.
constexpr uint32_t iterations_for(ScramHash hash, uint32_t of_sha256 = password_iterations) {
  return hash == ScramHash::sha256 ? of_sha256 : (of_sha256 + 3) / 4;
}
inline constexpr size_t password_salt_bytes = 16;
inline constexpr size_t password_bytes_max = 1024;

/// Of the password's bytes as they are, without the prepared keys.
PasswordVerifier make_verifier(std::string_view password, BytesView salt, uint32_t iterations = password_iterations,
                               ScramHash hash = ScramHash::sha256);
/// The same with the prepared keys, for a password that a role gets.
PasswordVerifier make_new_verifier(std::string_view password, BytesView salt, uint32_t iterations, ScramHash hash);
/// From a SaltedPassword (RFC 5802 section 3) that a client has computed. Fast.
PasswordVerifier verifier_from_salted(BytesView salted, BytesView salt, uint32_t iterations, ScramHash hash);
/// Takes the same time whether the password fits or not.
bool password_fits(const PasswordVerifier& verifier, std::string_view password);
/// Takes a time that depends on the lengths only.
bool equal_in_constant_time(BytesView a, BytesView b);

/// RFC 5803: "SCRAM-SHA-256$<iterations>:<salt>$<stored key>:<server key>", base64. Prepared keys follow as
/// "$<stored key>:<server key>".
std::string format_verifier(const PasswordVerifier& verifier);
/// Errors: invalid_argument.
Result<PasswordVerifier> parse_verifier(std::string_view text);

/// One password for both mechanisms, as Role stores it.
struct VerifierPair {
  PasswordVerifier password;
  std::optional<PasswordVerifier> other_password;
};
/// The formatted verifiers of SHA-256 and of SHA-512, with a space between them.
std::string format_new_verifiers(std::string_view password, BytesView salt);
/// Takes that text, or its first verifier alone. Errors: invalid_argument.
Result<VerifierPair> parse_verifiers(std::string_view text);

}  // namespace asterism
