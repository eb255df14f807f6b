#include "services/ledgers/evm/frame.h"

#include <algorithm>

#include "engine/base/assert.h"

namespace asterism::ledgers {

void Memory::grow(uint64_t size) {
  if (size > capacity_) {
    capacity_ = std::max<uint64_t>({size, 2 * capacity_, 4096});
    bytes_ = static_cast<uint8_t*>(std::realloc(bytes_, capacity_));
    ASSERT(bytes_ != nullptr);
  }
  std::memset(bytes_ + size_, 0, size - size_);
  size_ = size;
}

}  // namespace asterism::ledgers
