// Gives a subscription its source's password in a file beside the primary's data. In the catalog, the password would
// reach the WAL, the backups, and all roles that may read all data.
#pragma once

#include "services/databases/server/servers.h"

namespace asterism::databases {

/// Returns the password file's path as the server sees it. `subscription`: see logical_sql.h.
std::string password_file_of(std::string_view subscription);

/// Answers set_source_password() on this node.
void serve_source_passwords(Member& member, Servers& servers);
/// Writes the password file on the current primary, where it lasts until the server ends. An empty password removes it.
Task<Status> set_source_password(Member& member, InstanceGroup& group, std::string subscription, std::string password,
                                 Duration limit);

}  // namespace asterism::databases
