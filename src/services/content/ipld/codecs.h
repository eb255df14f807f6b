// Blocks to and from the data model, by the number of their codec: raw, dag-pb, dag-cbor, dag-json, cbor, json. Pure.
#pragma once

#include "services/content/ipld/node.h"

namespace asterism::content {

/// Errors: corrupt, too_large; unsupported for other codecs.
Result<Node> decode_node(uint64_t codec, BytesView block);
/// The result may be longer than block_bytes_max.
/// Errors: invalid_argument if the codec cannot express the node; unsupported for other codecs.
Result<Bytes> encode_node(uint64_t codec, const Node& node);
/// From one codec into another. Errors: those of both; invalid_argument if a value would change or be lost.
Result<Bytes> convert_block(uint64_t from, uint64_t to, BytesView block);

}  // namespace asterism::content
