// The codecs dag-cbor and cbor. Pure.
#pragma once

#include "services/content/ipld/node.h"

namespace asterism::content {

/// Canonical: shortest integers, floats of 64 bits, keys ordered by length and then by bytes.
Bytes encode_dag_cbor(const Node& node);
/// Accepts keys in any order and numbers of any width, as the specification allows for old blocks.
/// Errors: corrupt; too_large beyond the limits of Node.
Result<Node> decode_dag_cbor(BytesView block);
/// Builds no Node, so it has none of its limits, and does not check the keys of maps. Errors: corrupt.
Result<std::vector<Cid>> links_of_dag_cbor(BytesView block);

/// Keeps the order of keys. Errors: invalid_argument for a link.
Result<Bytes> encode_cbor(const Node& node);
/// As decode_dag_cbor(), without links and with indefinite lengths.
Result<Node> decode_cbor(BytesView block);

}  // namespace asterism::content
