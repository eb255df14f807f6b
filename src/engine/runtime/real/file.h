// Makes the File of an open descriptor: `size` bytes count, and up to `reserved` there are some that appends overwrite.
#pragma once

#include "engine/runtime/real/impl.h"
#include "engine/runtime/real/system_file.h"

namespace asterism {

std::unique_ptr<File> make_real_file(RealCore::Impl& core, Descriptor descriptor, uint64_t size, uint64_t reserved,
                                     std::string path);

}  // namespace asterism
