#include "services/content/ipld/codecs.h"

#include "services/content/ipld/dag_cbor.h"
#include "services/content/ipld/dag_json.h"
#include "services/content/ipld/dag_pb.h"

namespace asterism::content {

Result<Node> decode_node(uint64_t codec, BytesView block) {
  switch (codec) {
    case codec::raw:
      return Node::bytes(Bytes(block));
    case codec::dag_pb: {
      TRY(const PbNode node, decode_dag_pb(block));
      return to_data_model(node);
    }
    case codec::dag_cbor:
      return decode_dag_cbor(block);
    case codec::dag_json:
      return decode_dag_json(block);
    case codec::cbor:
      return decode_cbor(block);
    case codec::json:
      return decode_json(block);
    default:
      return fail(ErrorCode::unsupported, "the codec {} cannot be decoded", multicodec_name(codec));
  }
}

Result<Bytes> encode_node(uint64_t codec, const Node& node) {
  switch (codec) {
    case codec::raw:
      if (node.as_bytes() == nullptr) return fail(ErrorCode::invalid_argument, "the codec raw holds only bytes");
      return *node.as_bytes();
    case codec::dag_pb: {
      TRY(const PbNode converted, to_pb_node(node));
      return encode_dag_pb(converted);
    }
    case codec::dag_cbor:
      return encode_dag_cbor(node);
    case codec::dag_json:
      return encode_dag_json(node);
    case codec::cbor:
      return encode_cbor(node);
    case codec::json:
      return encode_json(node);
    default:
      return fail(ErrorCode::unsupported, "the codec {} cannot be encoded", multicodec_name(codec));
  }
}

Result<Bytes> convert_block(uint64_t from, uint64_t to, BytesView block) {
  const auto is_json = [](uint64_t number) { return number == codec::dag_json || number == codec::json; };
  TRY(const Node node, decode_node(from, block));
  if (is_json(from)) TRY_STATUS(check_json_decodes_unchanged(block));
  if (is_json(to)) TRY_STATUS(check_json_encodes_unchanged(node, to == codec::dag_json));
  return encode_node(to, node);
}

}  // namespace asterism::content
