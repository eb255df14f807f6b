// The libraries of FUNCTION LOAD. Pure.
#pragma once

#include "services/keys/store/keyspace.h"

namespace asterism::keys {

/// Appends a record of the RDB format for each.
Status write_rdb_functions(Keyspace& keys, Bytes& out);

}  // namespace asterism::keys
