// How a client logs in: SASL's PLAIN, SCRAM-SHA-256 and SCRAM-SHA-512.
#pragma once

#include <memory>
#include <optional>

#include "front/access/authenticator.h"
#include "front/access/scram_exchange.h"

namespace asterism::kafka {

/// One connection's login. Used by one core; the constructor's arguments must outlive it.
class Login {
 public:
  Login(Authenticator& logins, Random& random, Address from)
      : logins_(logins), random_(random), from_(std::move(from)) {}

  static const std::vector<std::string>& mechanisms();
  /// False where there is no such mechanism.
  bool choose(const std::string& mechanism);
  /// Takes a message of the client and says what to answer. Errors: unauthorized, invalid_argument, overloaded.
  Task<Result<Bytes>> step(Bytes message);
  /// The authenticated user; none before the last step.
  const std::optional<std::string>& user() const { return user_; }

 private:
  Task<Result<Bytes>> step_plain(Bytes message);
  Result<Bytes> step_scram(BytesView message, ScramHash hash);

  Authenticator& logins_;
  Random& random_;
  Address from_;
  std::string mechanism_;
  std::optional<ScramExchange> exchange_;
  std::optional<std::string> user_;
};

}  // namespace asterism::kafka
