// What a server knows of a login's role, and whether the login changes that role. Pure.
#pragma once

#include "services/databases/state/store.h"

namespace asterism::databases {

struct RoleState {
  proto::SqlPassword password{};  // that is in effect
  bool exists = false;
  bool is_promoted = false;  // a login has made it a superuser, because the cluster's user is one
  bool is_noted = false;     // the primary has applied the latest change of the cluster's user
  bool is_older = false;     // it has a password, and had one before the cluster's user was added

  bool has_password() const { return !password.stored().empty(); }

  /// Whether a login leaves the role's attribute SUPERUSER as SQL has set it. Otherwise it sets it to `is_superuser`.
  bool keeps_attribute(bool is_superuser) const {
    if (!exists) return false;
    // The cluster's right is given once, so that ALTER ROLE can take it away.
    if (is_superuser) return is_promoted;
    return !is_promoted && (is_noted || has_password());
  }
};

}  // namespace asterism::databases
