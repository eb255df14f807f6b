// The server's side of a login by SCRAM (RFC 5802, RFC 7677): the password itself never travels. Pure.
#pragma once

#include "front/access/scram.h"

namespace asterism {

class ScramExchange {
 public:
  /// From the client's first message. Errors: invalid_argument.
  static Result<ScramExchange> begin(BytesView client_first);
  const std::string& user() const { return user_; }

  /// What to answer it with; the verifier's hash is that of the login. `nonce`: random and printable, without commas.
  Bytes challenge(PasswordVerifier verifier, std::string_view nonce);
  /// The client's last message proves that it knows the password; the answer proves the same of the server. Errors:
  /// invalid_argument, unauthorized.
  Result<Bytes> finish(BytesView client_final) const;

 private:
  ScramExchange() = default;

  std::string user_, nonce_;
  Bytes header_, client_first_, server_first_;
  PasswordVerifier verifier_;
};

}  // namespace asterism
