#include "front/access/imported_password.h"

namespace asterism {
namespace {

struct ImportedDigest {
  Digest kind;
  size_t bytes;
  /// The verifier's salt is this, followed by the other system's salt. So a new password ends all that was imported.
  BytesView mark;
};

constexpr ImportedDigest imported_digests[] = {{Digest::md5, 16, "imported-md5:"},
                                               {Digest::sha256, 32, "imported-sha256:"},
                                               {Digest::sha512, 64, "imported-sha512:"}};

/// The last step keeps a client of SCRAM from logging in with the digest as its password.
Bytes imported_key(BytesView digest, BytesView salt, uint32_t iterations) {
  return hmac_sha256(make_verifier(digest, salt, iterations).stored_key, "Imported Key");
}

}  // namespace

Result<PasswordVerifier> import_password(BytesView salt, BytesView digest, Bytes secret, uint32_t iterations) {
  for (const ImportedDigest& each : imported_digests) {
    if (each.bytes != digest.size()) continue;
    const Bytes marked = Bytes(each.mark).append(salt);
    return PasswordVerifier{.salt = marked,
                            .iterations = iterations,
                            .stored_key = imported_key(digest, marked, iterations),
                            .server_key = std::move(secret)};
  }
  return fail(ErrorCode::invalid_argument, "the hash of the password is not MD5, SHA-256 or SHA-512");
}

bool own_or_imported_password_fits(const PasswordVerifier& verifier, std::string_view password) {
  for (const ImportedDigest& each : imported_digests) {
    if (!verifier.salt.starts_with(each.mark)) continue;
    const Bytes digest = digest_of(each.kind, verifier.salt.substr(each.mark.size()).append(password));
    return equal_in_constant_time(imported_key(digest, verifier.salt, verifier.iterations), verifier.stored_key);
  }
  return password_fits(verifier, password);
}

}  // namespace asterism
