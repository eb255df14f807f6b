// A block that decodes must encode to the same bytes.
#include "engine/base/assert.h"
#include "services/ledgers/evm/block.h"

using namespace asterism;
using namespace asterism::ledgers;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const BytesView input{reinterpret_cast<const char*>(data), size};
  const Result<Block> block = decode_block(input);
  if (block) ASSERT(encode_block(*block) == input);
  return 0;
}
