#include "services/ledgers/evm/trie.h"

#include "engine/base/assert.h"
#include "services/ledgers/evm/rlp.h"

namespace asterism::ledgers {
namespace {

/// The path with its kind in front, two nibbles a byte.
Bytes encode_path(BytesView path, bool leaf) {
  const bool odd = path.size() % 2 != 0;
  Bytes bytes(1, static_cast<char>((leaf ? 0x20 : 0) | (odd ? 0x10 | path[0] : 0)));
  for (size_t i = odd ? 1 : 0; i < path.size(); i += 2) bytes.push_back(static_cast<char>(path[i] << 4 | path[i + 1]));
  return bytes;
}

}  // namespace

Bytes to_nibbles(BytesView key) {
  Bytes nibbles;
  nibbles.reserve(2 * key.size());
  for (const char byte : key) {
    nibbles.push_back(static_cast<char>(static_cast<uint8_t>(byte) >> 4));
    nibbles.push_back(static_cast<char>(byte & 0x0f));
  }
  return nibbles;
}

Bytes from_nibbles(BytesView nibbles) {
  Bytes key;
  key.reserve(nibbles.size() / 2);
  for (size_t i = 0; i + 1 < nibbles.size(); i += 2) key.push_back(static_cast<char>(nibbles[i] << 4 | nibbles[i + 1]));
  return key;
}

Bytes encode_leaf(BytesView path, BytesView value) {
  Bytes items, node;
  rlp::write_bytes(items, encode_path(path, true));
  rlp::write_bytes(items, value);
  rlp::write_list(node, items);
  return node;
}

Bytes encode_extension(BytesView path, BytesView reference) {
  Bytes items, node;
  rlp::write_bytes(items, encode_path(path, false));
  items.append(reference);
  rlp::write_list(node, items);
  return node;
}

Bytes encode_branch(BytesView references, BytesView value) {
  Bytes items(references), node;
  rlp::write_bytes(items, value);
  rlp::write_list(node, items);
  return node;
}

Bytes reference_to(BytesView node) {
  if (node.size() < 32) return Bytes(node);
  Bytes reference;
  rlp::write_bytes(reference, keccak256(node).view());
  return reference;
}

std::optional<Hash> hash_in(BytesView reference) {
  if (reference.size() != 33) return std::nullopt;
  return from_bytes<Hash>(reference.substr(1));
}

DecodedNode decode_node(BytesView node) {
  rlp::Reader outer(node);
  rlp::Reader items = outer.list();
  const auto next_item = [&] {  // with its header
    const BytesView before = items.rest();
    if (items.next_is_list()) {
      items.list();
    } else {
      items.bytes();
    }
    return Bytes(before.substr(0, before.size() - items.rest().size()));
  };
  const rlp::Reader first = items;
  DecodedNode decoded;
  size_t count = 0;
  for (; !items.at_end(); ++count) next_item();
  items = first;
  if (count == 2) {
    const Bytes path = to_nibbles(items.bytes());
    const bool leaf = (path[0] & 2) != 0, odd = (path[0] & 1) != 0;
    decoded.path = path.substr(odd ? 1 : 2);
    (leaf ? decoded.value : decoded.next) = leaf ? Bytes(items.bytes()) : next_item();
  } else {
    decoded.children.emplace();
    for (Bytes& child : *decoded.children) {
      child = next_item();
      if (child == "\x80") child.clear();
    }
    decoded.value = items.bytes();
  }
  ASSERT(!items.failed() && items.at_end());
  return decoded;
}

}  // namespace asterism::ledgers
