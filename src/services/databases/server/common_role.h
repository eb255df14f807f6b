// Manages the rights of `postgres`, as which clients act when logins are off, unless they name another role.
// See docs/internals/databases.md.
#pragma once

#include "services/databases/server/catalog.h"

namespace asterism::databases {

class CommonRole {
 public:
  CommonRole(const ServiceContext& context, Catalog& catalog) : context_(context), catalog_(catalog) {}

  bool is_superuser() const;
  /// Gives the role the rights that fit this node's settings, unless that was done. Runs on the primary before a login.
  Task<Status> prepare();
  /// Adjusts the rights again, since a client may have changed roles. After a failure the next prepare() retries.
  Task<void> renew();
  /// Whether a client without a login acts as the role that it names, and not as postgres. Errors: invalid_argument if
  /// that role would give it the node's machine; unavailable.
  Task<Result<bool>> acts_as_named(std::string role);
  /// Fails with invalid_argument and a remedy if logins are off and the role lacks the right to replicate.
  Task<Status> check_replication(std::string role);
  /// For `status`: the roles that act as postgres although they exist. Empty if there are none.
  std::string warning() const;

 private:
  Task<Status> adjust();

  const ServiceContext& context_;
  Catalog& catalog_;
  bool is_prepared_ = false, needs_renewal_ = false;
  std::string acting_as_postgres_;  // as of the latest login
};

}  // namespace asterism::databases
