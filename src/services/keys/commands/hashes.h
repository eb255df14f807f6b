// Hashes as other commands read them. Pure.
#pragma once

#include "services/keys/store/key.h"

namespace asterism::keys {

Result<std::optional<Bytes>> field_of(Key& hash, BytesView name);
/// From a field's value in the tree.
BytesView value_of_field(BytesView stored);
/// In the order of HGETALL. None for a hash that is too large to have that of insertion.
Result<std::optional<std::vector<Tree::Item>>> ordered_fields(Key& hash);

}  // namespace asterism::keys
