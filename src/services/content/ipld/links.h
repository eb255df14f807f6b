// The links of a block of any codec. Pure.
#pragma once

#include <vector>

#include "services/content/ipld/cid.h"

namespace asterism::content {

/// In the block's order, with duplicates. Blocks of raw, json, cbor and libp2p-key have none, and are not looked at.
/// Errors: corrupt for a malformed block; unsupported for other codecs.
Result<std::vector<Cid>> links_of(uint64_t codec, BytesView block);

}  // namespace asterism::content
