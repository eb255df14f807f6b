#include "engine/base/assert.h"
#include "services/content/ipld/codecs.h"
#include "services/content/ipld/links.h"

/// What decodes has links, and is encoded as a block that decodes and is encoded the same again.
using namespace asterism;
using namespace asterism::content;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const BytesView block(reinterpret_cast<const char*>(data), size);
  for (const uint64_t number : {codec::dag_pb, codec::dag_cbor, codec::cbor, codec::dag_json, codec::json}) {
    const Result<std::vector<Cid>> links = links_of(number, block);
    const Result<Node> node = decode_node(number, block);
    if (!node) continue;
    ASSERT(links);
    (void)convert_block(number, codec::dag_json, block);
    const Bytes encoded = encode_node(number, *node).value();
    const Node again = decode_node(number, encoded).value();
    ASSERT(links_of(number, encoded).value().size() == links->size());
    // JSON writes a whole float without a fraction, and reads that as an integer.
    if (number != codec::dag_json && number != codec::json) ASSERT(encode_node(number, again).value() == encoded);
  }
  return 0;
}
