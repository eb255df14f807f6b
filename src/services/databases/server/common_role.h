// Manages the rights of `postgres`, the role of all clients when logins are off. See docs/internals/databases.md.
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
  /// Fails with invalid_argument and a remedy if logins are off and the role lacks the right to replicate.
  Task<Status> check_replication();

 private:
  Task<Status> adjust();

  const ServiceContext& context_;
  Catalog& catalog_;
  bool is_prepared_ = false, needs_renewal_ = false;
};

}  // namespace asterism::databases
