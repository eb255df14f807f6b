// Who asks, and what the cluster's permissions mean for content.
//
//   SELECT on pins    reads through the RPC and the routes; the gateway and peers need no permission
//   MODIFY on pins    adds blocks and pins, and removes its own pins
//   DROP on pins      removes any pin or block, and collects garbage
//   CREATE on names   generates a key, which it then owns
//   MODIFY on a name  publishes with that key, as its owner may; on all names: stores records that others have signed
//   DROP on a name    removes or renames that key, as its owner may
//   a superuser       connects and disconnects peers
#pragma once

#include "front/access/access.h"

namespace asterism::content {

inline constexpr std::string_view pin_resources = "pins", name_resources = "names";

/// Errors of the checks: unauthorized, which names the missing grant.
struct Caller {
  std::optional<Principal> role{};  // none: it may do everything
  std::string claimed_user{};       // for the cluster's files where there is no role; empty: their administrator

  std::string owner() const { return role ? role->role() : ""; }
  std::string file_user() const { return role ? role->role() : claimed_user; }

  Status check_pins(Permission permission) const;
  /// `key_owner` may do everything with its key. An empty `key` stands for all names.
  Status check_name(Permission permission, std::string_view key, std::string_view key_owner = {}) const;
  Status check_superuser() const;
};

}  // namespace asterism::content
