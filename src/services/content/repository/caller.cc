#include "services/content/repository/caller.h"

#include "front/access/resource_pattern.h"

namespace asterism::content {

namespace {

std::string_view word_of(Permission permission) {
  if (permission == Permission::read) return "SELECT";
  if (permission == Permission::write) return "MODIFY";
  return permission == Permission::create ? "CREATE" : "DROP";
}

}  // namespace

Status Caller::check_pins(Permission permission) const {
  if (!role || role->may(permission, pin_resources)) return {};
  return fail(ErrorCode::unauthorized, "role {0} needs: GRANT {1} ON ALL PINS TO {0}", role->role(),
              word_of(permission));
}

Status Caller::check_name(Permission permission, std::string_view key, std::string_view key_owner) const {
  if (!role || role->role() == key_owner) return {};
  if (role->may(permission, key.empty() ? std::string(name_resources) : named_resource(name_resources, key))) return {};
  const std::string target = key.empty() ? "ALL NAMES" : fmt::format("NAME '{}'", key);
  return fail(ErrorCode::unauthorized, "role {0} needs: GRANT {1} ON {2} TO {0}", role->role(), word_of(permission),
              target);
}

Status Caller::check_superuser() const {
  if (!role || role->rights().superuser) return {};
  return fail(ErrorCode::unauthorized, "role {} is no superuser", role->role());
}

}  // namespace asterism::content
