// Kafka's ACLs as grants of the cluster's roles, and the reverse. Pure.
#pragma once

#include "front/access/access.h"
#include "services/log/kafka/messages/access.h"

namespace asterism::kafka {

inline constexpr size_t acl_name_bytes_max = 255;

struct AclGrant {
  std::optional<std::string> role;  // none: everyone
  std::string resource;
  PermissionSet permissions;
};

/// Errors: invalid_argument, which names what grants cannot express.
Result<AclGrant> grant_of(const Acl& acl);

struct FoundAcl {
  Acl acl;
  AclGrant grant;  // that it stands for
};

/// The grants that match, as ACLs. A filter of any operation finds a grant of all permissions as one ACL. Errors:
/// invalid_argument.
Result<std::vector<FoundAcl>> find_acls(const AccessState& access, const AclFilter& filter);

/// Whether a role can have this name. Errors: invalid_argument.
Status check_user_name(std::string_view name);

}  // namespace asterism::kafka
