// The permission bits of users' files.
#pragma once

#include <string>

#include "engine/base/result.h"

namespace asterism {

/// Follows symbolic links. Errors: not_found, io.
Result<uint32_t> mode_of_file(const std::string& path);
/// The umask. No other thread may create a file during the first call.
uint32_t creation_mask();

}  // namespace asterism
