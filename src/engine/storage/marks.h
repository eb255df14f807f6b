// Marks: empty files at the top of a node's disk that remember a fact across restarts.
#pragma once

#include "engine/ports/disk.h"
#include "engine/runtime/task.h"

namespace asterism {

/// Both are durable when they complete. Setting a mark twice is no error; clearing a missing one is not_found.
Task<Status> set_mark(Disk& disk, std::string name);
Task<Status> clear_mark(Disk& disk, std::string name);
Task<Result<bool>> has_mark(Disk& disk, std::string name);

}  // namespace asterism
