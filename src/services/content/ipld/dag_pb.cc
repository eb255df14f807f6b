#include "services/content/ipld/dag_pb.h"

#include <algorithm>

#include "engine/base/proto_fields.h"

namespace asterism::content {

namespace {

namespace pb_field {
constexpr uint64_t data = 1, links = 2;            // of PBNode
constexpr uint64_t hash = 1, name = 2, tsize = 3;  // of PBLink
}  // namespace pb_field

std::unexpected<Error> malformed_pb(std::string_view why) {
  return fail(ErrorCode::corrupt, "invalid dag-pb: {}", why);
}

Result<PbLink> decode_pb_link(BytesView bytes) {
  ProtoReader field(bytes);
  if (!field.next() || !field.is_bytes(pb_field::hash)) return malformed_pb("a link does not begin with its Hash");
  Result<Cid> cid = Cid::decode(field.bytes());
  if (!cid) return malformed_pb("the Hash of a link is no CID");
  PbLink link{.cid = std::move(*cid)};
  bool has_field = field.next();
  if (has_field && field.is_bytes(pb_field::name)) {
    link.name = field.bytes();
    has_field = field.next();
  }
  if (has_field && field.is_varint(pb_field::tsize)) {
    link.tsize = field.value();
    has_field = field.next();
  }
  if (has_field || field.failed()) return malformed_pb("a field of a link is unknown, repeated or out of order");
  return link;
}

bool has_pb_name(BytesView link, std::string_view name) {
  ProtoReader field(link);
  const bool has_hash = field.next();
  return has_hash && field.next() && field.is_bytes(pb_field::name) && field.bytes() == name;
}

Result<PbLink> to_pb_link(const Node& node) {
  const Cid* cid = node["Hash"].as_link();
  const std::string* name = node["Name"].as_string();
  const std::optional<uint64_t> tsize = node["Tsize"].as_unsigned();
  const size_t known_fields = size_t{1} + (name != nullptr) + tsize.has_value();
  if (cid == nullptr || node.as_map()->size() != known_fields)
    return fail(ErrorCode::invalid_argument, "a link of dag-pb has a Hash, and may have a Name and a Tsize");
  return PbLink{.cid = *cid, .name = name != nullptr ? std::optional(*name) : std::nullopt, .tsize = tsize};
}

}  // namespace

Bytes encode_dag_pb(const PbNode& node) {
  Bytes block, link_bytes;
  ByteWriter out(block), link_out(link_bytes);
  for (const PbLink& link : node.links) {
    link_bytes.clear();
    write_bytes_field(link_out, pb_field::hash, link.cid.bytes());
    if (link.name) write_bytes_field(link_out, pb_field::name, *link.name);
    if (link.tsize) write_number_field(link_out, pb_field::tsize, *link.tsize);
    write_bytes_field(out, pb_field::links, link_bytes);
  }
  if (node.data) write_bytes_field(out, pb_field::data, *node.data);
  return block;
}

Result<PbNode> decode_dag_pb(BytesView block, std::optional<std::string_view> only_named) {
  ProtoReader field(block);
  PbNode node;
  bool links_have_ended = false;  // old blocks have Data first, but none has it between links
  while (field.next()) {
    if (field.is_bytes(pb_field::data) && !node.data) {
      node.data = field.bytes();
      links_have_ended = !node.links.empty();
    } else if (field.is_bytes(pb_field::links) && !links_have_ended) {
      if (only_named && !has_pb_name(field.bytes(), *only_named)) continue;
      TRY(PbLink link, decode_pb_link(field.bytes()));
      node.links.push_back(std::move(link));
    } else {
      return malformed_pb("a field is unknown, repeated or out of order");
    }
  }
  if (field.failed()) return malformed_pb("a field is cut off");
  return node;
}

Node to_data_model(const PbNode& node) {
  Node::List links;
  for (const PbLink& link : node.links) {
    Node::Map fields{{"Hash", Node::link(link.cid)}};
    if (link.name) fields.push_back({"Name", Node::string(*link.name)});
    if (link.tsize) fields.push_back({"Tsize", Node::unsigned_integer(*link.tsize)});
    links.push_back(Node::map(std::move(fields)));
  }
  Node::Map fields;
  fields.push_back({"Links", Node::list(std::move(links))});
  if (node.data) fields.push_back({"Data", Node::bytes(Bytes(*node.data))});
  return Node::map(std::move(fields));
}

Result<PbNode> to_pb_node(const Node& node) {
  const Node::List* links = node["Links"].as_list();
  const Bytes* data = node["Data"].as_bytes();
  if (links == nullptr || node.as_map()->size() != (data != nullptr ? 2 : 1))
    return fail(ErrorCode::invalid_argument, "a node of dag-pb has a list Links, and may have bytes Data");
  std::vector<const Node*> ordered;
  for (const Node& link : *links) ordered.push_back(&link);
  const auto name_of = [](const Node* link) {
    const std::string* name = (*link)["Name"].as_string();
    return name != nullptr ? BytesView(*name) : BytesView();
  };
  // Links with equal names, as those of a file, keep their order.
  std::sort(ordered.begin(), ordered.end(), [&](const Node* left, const Node* right) {
    return std::pair(name_of(left), left) < std::pair(name_of(right), right);
  });
  PbNode result;
  for (const Node* link : ordered) {
    TRY(PbLink converted, to_pb_link(*link));
    result.links.push_back(std::move(converted));
  }
  if (data != nullptr) result.data = *data;
  return result;
}

}  // namespace asterism::content
