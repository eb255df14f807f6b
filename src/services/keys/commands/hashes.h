// Hashes as other commands read them. Pure.
#pragma once

#include "services/keys/store/key.h"

namespace asterism::keys {

Result<std::optional<Bytes>> field_of(Key& hash, BytesView name);

}  // namespace asterism::keys
