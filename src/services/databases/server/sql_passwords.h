// The passwords that roles get by SQL, and what a change of the cluster's user means for the role of its name.
// See docs/internals/databases.md#passwords.
#pragma once

#include "services/databases/server/catalog.h"
#include "services/databases/state/role_state.h"

namespace asterism::databases {

/// Whether passwords set by SQL apply. A cluster without logins ignores them.
inline bool has_sql_passwords(const ServiceContext& context) { return context.logins != nullptr; }

/// The fingerprint changes with the user's password, login right and superuser right. Empty if there is no such user.
std::string fingerprint_of_user(const AccessState& access, std::string_view name);

class SqlPasswords {
 public:
  SqlPasswords(Postmaster& server, Catalog& catalog) : server_(server), catalog_(catalog) {}

  /// Without logins, and for the node's own role, the state is empty. Errors: unavailable.
  Task<Result<RoleState>> find(std::string role);

  // Only the primary calls the methods below.
  /// Whether catch_up() must run before the server gets a statement, which may set a password.
  bool is_behind() const { return has_sql_passwords(context_) && tried_version_ != context_.access.version(); }
  /// Ends the passwords of the users that have changed. After a failure it does nothing until run() tries again.
  Task<void> catch_up();
  /// Sets RoleState::is_promoted.
  Task<Status> note_promotion(std::string role, bool is_promoted);
  /// Calls catch_up() periodically, and retries after a failure. Never ends.
  Task<Status> run();

 private:
  Task<Status> note_users();
  /// A JSON object of the users' fingerprints.
  std::string list_users() const;

  Postmaster& server_;
  Catalog& catalog_;
  const ServiceContext& context_ = server_.context;
  Semaphore noting_{1};
  uint64_t tried_version_ = 0;  // the AccessState's version at the latest try
  bool has_failed_ = false;     // the latest try has failed
  std::string noted_users_;     // the list_users() that the server has; empty: unknown
};

}  // namespace asterism::databases
