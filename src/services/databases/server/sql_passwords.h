// The passwords that roles get by SQL. Each ends when the cluster's user of the role's name is added, changed or
// removed. See docs/internals/databases.md#passwords.
#pragma once

#include "services/databases/server/catalog.h"

namespace asterism::databases {

/// A cluster without logins ignores such passwords.
inline bool has_sql_passwords(const ServiceContext& context) { return context.logins != nullptr; }

/// It changes with the user's password, and with its rights to log in and to be a superuser. Empty without such a user.
std::string fingerprint_of_user(const AccessState& access, std::string_view name);

class SqlPasswords {
 public:
  SqlPasswords(Postmaster& server, Catalog& catalog) : server_(server), catalog_(catalog) {}

  /// That which is in effect for the role. Errors: unavailable.
  Task<Result<proto::SqlPassword>> find(std::string role);

  // For the primary.
  /// Whether catch_up() must run before the server gets a statement, which may set a password.
  bool is_behind() const { return has_sql_passwords(context_) && tried_version_ != context_.access.version(); }
  /// Ends the passwords of the users that have changed. After a failure it does nothing until run() tries again.
  Task<void> catch_up();
  /// Never ends.
  Task<Status> run();

 private:
  Task<Status> note_users();
  /// A JSON object of the users' fingerprints.
  std::string list_users() const;

  Postmaster& server_;
  Catalog& catalog_;
  const ServiceContext& context_ = server_.context;
  Semaphore noting_{1};
  uint64_t tried_version_ = 0;  // of the AccessState
  bool has_failed_ = false;     // the latest try
  std::string noted_users_;     // the list_users() that the server has; empty: unknown
};

}  // namespace asterism::databases
