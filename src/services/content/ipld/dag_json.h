// The codecs dag-json and json. Pure.
#pragma once

#include "services/content/ipld/node.h"

namespace asterism::content {

/// Without white space, keys ordered by bytes. Bytes of a string that are no UTF-8 become U+FFFD.
Bytes encode_dag_json(const Node& node);
/// Of a repeated key, the last value counts. Errors: corrupt, also beyond 32 levels; too_large beyond Node::values_max.
Result<Node> decode_dag_json(BytesView block);

/// Keeps the order of keys, and indents as Kubo does. Errors: invalid_argument for a link or bytes.
Result<Bytes> encode_json(const Node& node);
/// As decode_dag_json(), but "/" is a key like any other.
Result<Node> decode_json(BytesView block);

/// Errors: invalid_argument if decoding would round an integer or drop the value of a repeated key; corrupt.
Status check_json_decodes_unchanged(BytesView block);
/// Errors: invalid_argument for text that is no UTF-8, and with `is_dag` for a map that would become a link or bytes.
Status check_json_encodes_unchanged(const Node& node, bool is_dag);

}  // namespace asterism::content
