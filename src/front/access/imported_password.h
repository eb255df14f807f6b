// Passwords of which another system has handed over only a salted digest. Pure, and as slow as scram.h.
#pragma once

#include "front/access/scram.h"

namespace asterism {

/// `digest`: MD5, SHA-256 or SHA-512 of the salt followed by the password; its length tells which. The verifier serves
/// only logins that send the password itself, and whoever knows the digest can use it for no other. `secret`: 32 random
/// bytes. Errors: invalid_argument.
Result<PasswordVerifier> import_password(BytesView salt, BytesView digest, Bytes secret,
                                         uint32_t iterations = password_iterations);

/// As password_fits(), and for the verifiers of import_password() too.
bool own_or_imported_password_fits(const PasswordVerifier& verifier, std::string_view password);

}  // namespace asterism
