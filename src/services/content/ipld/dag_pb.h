// The codec dag-pb. Pure.
#pragma once

#include "services/content/ipld/node.h"

namespace asterism::content {

/// An absent field and an empty one have different bytes.
struct PbLink {
  Cid cid;
  std::optional<std::string> name{};
  std::optional<uint64_t> tsize{};  // bytes of all blocks below the link, as its writer claims
};

struct PbNode {
  std::vector<PbLink> links{};
  std::optional<BytesView> data{};  // within the block or the Node that it was made from
};

/// Links first, in the given order.
Bytes encode_dag_pb(const PbNode& node);
/// With `only_named`, links of other names are neither checked nor kept. Errors: corrupt.
Result<PbNode> decode_dag_pb(BytesView block, std::optional<std::string_view> only_named = std::nullopt);

/// The form in the data model: {"Data": bytes, "Links": [{"Hash": link, "Name": string, "Tsize": integer}]}.
Node to_data_model(const PbNode& node);
/// Orders the links by name. Errors: invalid_argument if the node has another form.
Result<PbNode> to_pb_node(const Node& node);

}  // namespace asterism::content
