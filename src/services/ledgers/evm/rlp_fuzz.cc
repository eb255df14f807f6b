// Input that reads as a whole item must be the one way to encode it.
#include "engine/base/assert.h"
#include "services/ledgers/evm/rlp.h"

using namespace asterism;
using namespace asterism::ledgers;

namespace {

constexpr int depth_max = 64;

/// Writes the next item as it was understood; false where it is malformed.
bool copy_item(rlp::Reader& reader, Bytes& out, int depth) {
  if (!reader.next_is_list()) {
    const BytesView value = reader.bytes();
    if (!reader.failed()) rlp::write_bytes(out, value);
    return !reader.failed();
  }
  rlp::Reader items = reader.list();
  Bytes copies;
  while (!items.at_end()) {
    if (depth == depth_max || !copy_item(items, copies, depth + 1)) return false;
  }
  if (items.failed()) return false;
  rlp::write_list(out, copies);
  return true;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const BytesView input{reinterpret_cast<const char*>(data), size};
  rlp::Reader reader(input);
  Bytes copy;
  if (copy_item(reader, copy, 0)) ASSERT(copy == input.substr(0, size - reader.rest().size()));
  return 0;
}
