#include "services/content/ipld/links.h"

#include "services/content/ipld/dag_cbor.h"
#include "services/content/ipld/dag_json.h"
#include "services/content/ipld/dag_pb.h"

namespace asterism::content {

namespace {

static_assert(Node::values_max >= block_bytes_max / 2, "a block of dag-json is never too large for links_of()");

void collect_links(const Node& node, std::vector<Cid>& links) {
  if (const Cid* cid = node.as_link()) links.push_back(*cid);
  if (const Node::List* values = node.as_list())
    for (const Node& element : *values) collect_links(element, links);
  if (const Node::Map* fields = node.as_map())
    for (const Node::Field& field : *fields) collect_links(field.value, links);
}

}  // namespace

Result<std::vector<Cid>> links_of(uint64_t codec, BytesView block) {
  std::vector<Cid> links;
  switch (codec) {
    case codec::raw:
    case codec::json:
    case codec::cbor:
    case codec::libp2p_key:
      return links;
    case codec::dag_pb: {
      TRY(PbNode node, decode_dag_pb(block));
      for (PbLink& link : node.links) links.push_back(std::move(link.cid));
      return links;
    }
    case codec::dag_cbor:
      return links_of_dag_cbor(block);
    case codec::dag_json: {
      TRY(const Node node, decode_dag_json(block));
      collect_links(node, links);
      return links;
    }
    default:
      return fail(ErrorCode::unsupported, "the links of the codec {} cannot be read", multicodec_name(codec));
  }
}

}  // namespace asterism::content
