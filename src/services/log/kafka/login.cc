#include "services/log/kafka/login.h"

#include <algorithm>

namespace asterism::kafka {

namespace {

constexpr const char* plain_mechanism = "PLAIN";

}  // namespace

const std::vector<std::string>& Login::mechanisms() {
  static const std::vector<std::string> all{plain_mechanism, std::string(mechanism_name(ScramHash::sha256)),
                                            std::string(mechanism_name(ScramHash::sha512))};
  return all;
}

bool Login::choose(const std::string& mechanism) {
  if (std::ranges::find(mechanisms(), mechanism) == mechanisms().end()) return false;
  mechanism_ = mechanism;
  exchange_.reset();
  return true;
}

Task<Result<Bytes>> Login::step(Bytes message) {
  if (mechanism_ == plain_mechanism) co_return co_await step_plain(std::move(message));
  for (const ScramHash hash : {ScramHash::sha256, ScramHash::sha512})
    if (mechanism_ == mechanism_name(hash)) co_return step_scram(message, hash);
  co_return fail(ErrorCode::invalid_argument, "a login begins with a handshake");
}

/// RFC 4616: the optional authorization identity, the name and the password, with a 0 between them.
Task<Result<Bytes>> Login::step_plain(Bytes message) {
  const size_t name = message.find('\0'), password = message.find('\0', name + 1);
  if (name == Bytes::npos || password == Bytes::npos)
    co_return fail(ErrorCode::invalid_argument, "a malformed message of PLAIN");
  const std::string user = message.substr(name + 1, password - name - 1), other = message.substr(0, name);
  if (!other.empty() && other != user) co_return fail(ErrorCode::unauthorized, "{} may not act for others", user);
  CO_TRY_STATUS(co_await logins_.log_in(user, message.substr(password + 1), from_));
  user_ = user;
  co_return Bytes();
}

Result<Bytes> Login::step_scram(BytesView message, ScramHash hash) {
  if (!exchange_) {
    TRY(exchange_, ScramExchange::begin(message));
    return exchange_->challenge(logins_.verifier_of(exchange_->user(), hash),
                                fmt::format("{:016x}{:016x}", random_.next(), random_.next()));
  }
  auto proof = exchange_->finish(message);
  const Status outcome = logins_.note_login(exchange_->user(), from_, proof ? Status() : Status(fail(proof.error())));
  if (!outcome) return fail(outcome.error());
  user_ = exchange_->user();
  return proof;
}

}  // namespace asterism::kafka
