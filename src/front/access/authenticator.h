// Checks passwords: away from the core, one after another, and in the same time whether the user exists or not.
#pragma once

#include <deque>
#include <functional>
#include <set>
#include <string>

#include "engine/ports/disk.h"
#include "engine/ports/random.h"
#include "engine/runtime/channel.h"
#include "front/access/access.h"
#include "front/access/audit.h"

namespace asterism {

struct AuthenticatorOptions {
  uint32_t iterations = password_iterations;
  /// Checks that wait for the one under way: more are refused. One takes 13 ms on a processor with SHA instructions,
  /// and some 100 ms on others.
  size_t waiting_max = 300;
  size_t proofs_max = 10'000;  // that log_in_for_request() remembers
};

struct AuthenticatorCounters {
  uint64_t logins = 0, refused = 0, overloaded = 0;
};

/// Used by one core. Its arguments must outlive it; it must outlive its tasks. `disk` is where blocking work runs,
/// whose few threads also serve files: so no more than one of them ever checks passwords.
class Authenticator {
 public:
  Authenticator(const AccessState& state, Disk& disk, Random& random, Audit audit, AuthenticatorOptions options = {});

  /// Whether the user exists, may log in, and has that password; both are what a client said. Errors: unauthorized,
  /// which does not tell the first from the last, overloaded, and closed: `client_gone` was true when the check had its
  /// turn, so it was not made.
  Task<Status> log_in(std::string name, std::string password, Address from, std::function<bool()> client_gone = {});
  /// For protocols that send the password with each request: checked, counted and recorded once for each machine, and
  /// again when the password has changed.
  Task<Status> log_in_for_request(std::string name, std::string password, Address from);

  /// For logins whose password does not travel: what is stored of it or, where there is no such user or verifier,
  /// something that fits nothing and is the same each time.
  PasswordVerifier verifier_of(const std::string& name, ScramHash hash = ScramHash::sha256) const;
  /// Such a login has ended: says whether the user may log in, and records it.
  Status note_login(const std::string& name, const Address& from, Status outcome);
  /// Counts and audits a login that a service has judged by a password of its own, and yields the outcome.
  Status record(const std::string& name, const Address& from, Status outcome);

  /// For a new password, with a salt of its own. Errors: invalid_argument, overloaded.
  Task<Result<PasswordVerifier>> verifier(std::string password, ScramHash hash = ScramHash::sha256);

  const Audit& audit() const { return audit_; }
  const AuthenticatorCounters& counters() const { return counters_; }

 private:
  Task<Status> run(std::move_only_function<Status()> work, std::function<bool()> client_gone = {});
  Task<Status> check(const std::string& name, std::string password, std::function<bool()> client_gone);
  void remember(Bytes proof);

  const AccessState& state_;
  Disk& disk_;
  Random& random_;
  Audit audit_;
  AuthenticatorOptions options_;
  AuthenticatorCounters counters_;
  PasswordVerifier nobody_;  // what passwords of unknown users are checked against; none fits
  size_t waiting_ = 0;
  Semaphore turn_{1};
  Bytes proof_key_;
  std::set<Bytes> known_proofs_;    // what log_in_for_request() has checked
  std::deque<Bytes> older_proofs_;  // the same, the oldest first
};

}  // namespace asterism
