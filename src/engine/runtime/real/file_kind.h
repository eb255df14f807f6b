// What a path of a user leads to. The questions follow symbolic links, and are false for a path that is missing.
#pragma once

#include <string>

#include "engine/base/result.h"

namespace asterism {

bool leads_to_regular_file(const std::string& path);
/// A pipe, a socket or a device. Opening one may wait for ever.
bool leads_to_special_file(const std::string& path);
/// The path is a symbolic link, or one of several names of a file. Not for folders.
bool is_linked_file(const std::string& path);
/// Absolute, and without symbolic links, "." and "..". Errors: not_found, io.
Result<std::string> resolved_path(const std::string& path);

}  // namespace asterism
