#include "front/access/authenticator.h"

#include "engine/runtime/io.h"
#include "front/access/imported_password.h"

namespace asterism {
namespace {

std::unexpected<Error> not_permitted(const std::string& name) {
  return fail(ErrorCode::unauthorized, "{} is not permitted to log in", name);
}

/// Counts a waiter, also one whose frame is destroyed while it waits.
class Counted {
 public:
  explicit Counted(size_t& count) : count_(count) { ++count_; }
  Counted(const Counted&) = delete;
  ~Counted() { --count_; }

 private:
  size_t& count_;
};

}  // namespace

Authenticator::Authenticator(const AccessState& state, Disk& disk, Random& random, Audit audit,
                             AuthenticatorOptions options)
    : state_(state), disk_(disk), random_(random), audit_(std::move(audit)), options_(options) {
  nobody_.iterations = options_.iterations;
  nobody_.salt = random_bytes(random_, password_salt_bytes);
  nobody_.stored_key = random_bytes(random_, 32);
  proof_key_ = hmac_sha256(nobody_.stored_key + nobody_.salt, "proofs");
}

Task<Status> Authenticator::run(std::move_only_function<Status()> work, std::function<bool()> client_gone) {
  if (waiting_ >= options_.waiting_max) {
    ++counters_.overloaded;
    co_return fail(ErrorCode::overloaded, "too many logins are under way on this node: try again later");
  }
  const Counted counted(waiting_);
  const auto turn = co_await turn_.acquire();
  if (client_gone && client_gone())
    co_return fail(ErrorCode::closed, "the client left before its password was checked");
  co_return co_await run_blocking(disk_, std::move(work));
}

Task<Status> Authenticator::check(const std::string& name, std::string password, std::function<bool()> client_gone) {
  const Role* role = state_.role(name);
  const bool known = role != nullptr && role->password.has_value();
  const bool login = role != nullptr && role->login;
  auto fits = std::make_shared<bool>(false);
  auto compare = [verifier = known ? *role->password : nobody_, password = std::move(password), fits] {
    *fits = own_or_imported_password_fits(verifier, password);
    return Status();
  };
  CO_TRY_STATUS(co_await run(std::move(compare), std::move(client_gone)));
  if (!known || !*fits)
    co_return fail(ErrorCode::unauthorized, "Provided username {} and/or password are incorrect", name);
  if (!login) co_return not_permitted(name);
  co_return Status();
}

Task<Status> Authenticator::log_in(std::string name, std::string password, Address from,
                                   std::function<bool()> client_gone) {
  Status outcome;
  if (password.size() > password_bytes_max || !check_role_name(name)) {
    outcome = fail(ErrorCode::unauthorized, "Provided username and/or password are incorrect");
  } else {
    outcome = co_await check(name, std::move(password), std::move(client_gone));
  }
  co_return record(name, from, std::move(outcome));
}

Task<Status> Authenticator::log_in_for_request(std::string name, std::string password, Address from) {
  const Role* role = state_.role(name);
  if (role == nullptr || !role->password || password.size() > password_bytes_max)
    co_return co_await log_in(std::move(name), std::move(password), std::move(from));
  Bytes checked;
  for (const BytesView part : {BytesView(name), BytesView(from.host), BytesView(role->password->stored_key)})
    ByteWriter(checked).sized(part);
  Bytes proof = hmac_sha256(proof_key_, checked + password);
  if (role->login && known_proofs_.contains(proof)) co_return Status();
  CO_TRY_STATUS(co_await log_in(std::move(name), std::move(password), std::move(from)));
  remember(std::move(proof));
  co_return Status();
}

void Authenticator::remember(Bytes proof) {
  if (!known_proofs_.insert(proof).second) return;
  older_proofs_.push_back(std::move(proof));
  if (older_proofs_.size() <= options_.proofs_max) return;
  known_proofs_.erase(older_proofs_.front());
  older_proofs_.pop_front();
}

Status Authenticator::record(const std::string& name, const Address& from, Status outcome) {
  ++(outcome ? counters_.logins : counters_.refused);
  audit_.login(name, from, outcome);
  return outcome;
}

PasswordVerifier Authenticator::verifier_of(const std::string& name, ScramHash hash) const {
  const Role* role = state_.role(name);
  if (role != nullptr && role->verifier(hash) != nullptr) return *role->verifier(hash);
  PasswordVerifier nobody = nobody_;
  nobody.hash = hash;
  nobody.iterations = iterations_for(hash, nobody_.iterations);
  nobody.salt = hmac(hash, nobody_.stored_key, name).substr(0, password_salt_bytes);
  return nobody;
}

Status Authenticator::note_login(const std::string& name, const Address& from, Status outcome) {
  const Role* role = state_.role(name);
  if (outcome && (role == nullptr || !role->login)) outcome = not_permitted(name);
  return record(name, from, std::move(outcome));
}

Task<Result<PasswordVerifier>> Authenticator::verifier(std::string password, ScramHash hash) {
  if (password.empty() || password.size() > password_bytes_max || password.contains('\0'))
    co_return fail(ErrorCode::invalid_argument, "a password has 1 to {} bytes, none of them 0", password_bytes_max);
  auto made = std::make_shared<PasswordVerifier>();
  CO_TRY_STATUS(co_await run([made, password = std::move(password), salt = random_bytes(random_, password_salt_bytes),
                              iterations = iterations_for(hash, options_.iterations), hash] {
    *made = make_new_verifier(password, salt, iterations, hash);
    return Status();
  }));
  co_return std::move(*made);
}

}  // namespace asterism
