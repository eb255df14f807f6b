#include <numeric>

#include "engine/base/assert.h"
#include "services/content/unixfs/content_path.h"
#include "services/content/unixfs/hamt.h"

/// Reads any bytes as a block, as a Data message, as a name in a shard and as a path.
using namespace asterism;
using namespace asterism::content;

static void read_block(Bytes block) {
  const Result<UnixfsNode> node = decode_unixfs({.codec = codec::dag_pb}, std::move(block));
  if (!node) return;
  if (node->kind == UnixfsNode::Kind::file) {
    ASSERT(node->links.size() == node->block_sizes.size());
    ASSERT(std::accumulate(node->block_sizes.begin(), node->block_sizes.end(), node->data.size()) == node->size);
  }
  for (const uint32_t bits : {0, 8, 58, 64}) (void)directory_links(*node, {.bits = bits});
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const Bytes bytes(reinterpret_cast<const char*>(data), size);
  const Bytes shard = encode_unixfs_data({.type = UnixfsData::Type::shard, .hash_type = hamt_hash_type, .fanout = 16});
  read_block(bytes);
  read_block(encode_dag_pb({.data = bytes}));
  read_block(encode_dag_pb({.links = {{.cid = {}, .name = bytes}}, .data = shard}));
  for (const std::string& text : {bytes, "/ipfs/bafkqaaa/" + bytes}) {
    const Result<ContentPath> path = ContentPath::parse(text);
    if (path) ASSERT(ContentPath::parse(path->text()).value().segments == path->segments);
  }
  return 0;
}
