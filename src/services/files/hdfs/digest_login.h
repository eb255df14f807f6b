// DIGEST-MD5 (RFC 2831), by which Hadoop's clients show that they have a token's password. Pure.
#pragma once

#include <functional>
#include <string>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::hdfs {

/// One login, as the server sees it. The user is named by `username` of the client's answer, in Base64.
class DigestLogin {
 public:
  static constexpr std::string_view mechanism = "DIGEST-MD5", server_id = "default";

  /// `nonce`: unpredictable letters and digits.
  explicit DigestLogin(std::string nonce) : nonce_(std::move(nonce)) {}

  Bytes challenge() const;
  /// `password_of` looks up the user's password. Returns the reply: a proof that the server knows it too.
  /// Errors: unauthorized; those of `password_of`.
  Result<Bytes> check(BytesView answer, const std::function<Result<Bytes>(BytesView username)>& password_of) const;

 private:
  std::string nonce_;
};

}  // namespace asterism::hdfs
