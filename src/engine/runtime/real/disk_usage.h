// How much room a folder takes, and how much its file system has.
#pragma once

#include <string>

#include "engine/base/result.h"

namespace asterism {

/// What the files below the folder take on disk. Those that cannot be read count for nothing.
uint64_t disk_bytes_in(const std::string& folder);

struct FileSystemRoom {
  uint64_t device = 0;  // the same for all folders of one file system
  uint64_t free_bytes = 0;
};
/// Errors: not_found, io.
Result<FileSystemRoom> room_of(const std::string& folder);

}  // namespace asterism
