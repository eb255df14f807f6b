// Debian's RocksDB computes CRC-32C by tables, also for each blob that it writes or reads. CMakeLists.txt has the
// linker give it this function instead, which uses the processor's instruction.
#include "engine/base/hash.h"

namespace asterism {

/// rocksdb::crc32c::Extend()
uint32_t extend_crc32c(uint32_t before, const char* bytes, size_t size) asm("__wrap_" EXTEND_CRC32C_SYMBOL);
uint32_t extend_crc32c(uint32_t before, const char* bytes, size_t size) { return crc32c({bytes, size}, before); }

}  // namespace asterism
