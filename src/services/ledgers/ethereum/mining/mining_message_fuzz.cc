// Any message that decodes must encode to one that decodes to the same bytes.
#include "engine/base/assert.h"
#include "services/ledgers/ethereum/mining/message.h"

using namespace asterism;
using namespace asterism::ledgers::mining;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const BytesView input{reinterpret_cast<const char*>(data), size};
  (void)parse_message(input);
  Bytes framed;
  ByteWriter(framed).u32_be(static_cast<uint32_t>(size));
  framed += input;
  const auto parsed = parse_message(framed);
  if (!parsed || !*parsed) return 0;
  ASSERT((*parsed)->bytes == framed.size());
  const Bytes encoded = encode_message((*parsed)->message);
  const auto again = parse_message(encoded);
  ASSERT(again && *again && (*again)->bytes == encoded.size());
  ASSERT(encode_message((*again)->message) == encoded);
  return 0;
}
