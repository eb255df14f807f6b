// The users and permissions of a definitions file of RabbitMQ, as roles of the cluster.
#pragma once

#include "front/access/access.h"
#include "services/queues/admin/json.h"

namespace asterism::queues {

struct ImportedUser {
  /// Errors: invalid_argument.
  static Result<ImportedUser> from(const json::object& user);

  /// Grants what holds for all names of the virtual host, and returns the other patterns. Errors: invalid_argument.
  Result<proto::RolePatterns> permit(BytesView vhost, const json::object& permissions);
  bool has_password() const { return !password.empty() || !digest.empty(); }

  Role role{};  // without a password; never a superuser
  /// The file has the password, or a salt and a digest, or neither.
  Bytes password{}, salt{}, digest{};
};

/// For a pattern of a permission.
bool matches_all_names(BytesView pattern);

}  // namespace asterism::queues
