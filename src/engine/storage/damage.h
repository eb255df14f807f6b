// What the check of a log reports.
#pragma once

#include <cstdint>
#include <string>

namespace asterism {

/// Damage that a check found: the file, relative to the disk's folder, and where in it.
struct Damage {
  std::string file;
  uint64_t offset = 0;
  std::string what;
};

}  // namespace asterism
