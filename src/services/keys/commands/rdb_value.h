// Writes the value of a key in the RDB format, in pieces. Pure.
#pragma once

#include "services/keys/store/key.h"

namespace asterism::keys {

/// The first byte of its record.
uint8_t rdb_type_of(const Key& key);
/// The oldest version of the format that has this type.
uint16_t rdb_version_of(const Key& key);

/// Appends until `out` has so many bytes, or the value is complete, and says whether it is. `written` is 0 at first,
/// and is passed on to the next call for the same key. Errors: those of Tree.
Result<bool> write_rdb_value(Key key, uint64_t& written, size_t bytes_wanted, Bytes& out);

}  // namespace asterism::keys
