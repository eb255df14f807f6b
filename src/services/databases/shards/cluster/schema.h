// What each shard's database has for the routers: the schema pg_shards, and Citus's functions.
// See docs/internals/database-shards.md#format.
#pragma once

#include "services/databases/state/directory.h"

namespace asterism::databases::shards {

/// Returns the script that installs the schema. The node's superuser runs it in the new database. It may run twice.
std::string schema_script(const std::vector<Directory::Entry>& shards, size_t own);

}  // namespace asterism::databases::shards
