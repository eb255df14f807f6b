#include "messaging/kafka/connected_client.h"

#include "messaging/partitioned_log.h"

namespace asterism::kafka {

bool Client::knows(std::string_view topic) const { return messaging::may_see(principal, topic); }

/// Deleting needs the permission on all topics: a group may have offsets of any.
bool Client::may_in_group(Permission permission, std::string_view) const {
  return permission != Permission::drop || may(Permission::drop);
}

bool Client::may_transact(Permission, std::string_view) const { return true; }

}  // namespace asterism::kafka
