// What the cluster holds: pins, blocks and their sums. RequestBlocks adds and removes pins.
//
// Errors of all: those of Store.
#pragma once

#include "services/content/store/store.h"

namespace asterism::content {

struct Pin {
  Cid cid;  // as it was pinned first
  bool is_direct = false;
  std::string name{};
  std::vector<std::string> owners{};  // roles; none without logins
  WallTime pinned{};
};

inline constexpr uint32_t page_items_max = 1000;

/// Either version of the CID finds it.
Task<Result<std::optional<Pin>>> find_pin(Store& store, Cid cid);
/// Up to `max` pins behind `after`, in the order of their CIDs' bytes; none at the end.
Task<Result<std::vector<Pin>>> list_pins(Store& store, std::optional<Cid> after, uint32_t max = page_items_max);

/// None if the cluster lacks the block.
Task<Result<std::optional<uint32_t>>> block_size(Store& store, Cid cid);
/// Up to page_items_max stored blocks behind `after`, in the order of their hashes' bytes; none at the end.
Task<Result<std::vector<Multihash>>> list_blocks(Store& store, std::optional<Multihash> after);
/// Errors: also not_found; already_exists if it is pinned, or a stored block links to it.
Task<Status> remove_block(Store& store, Cid cid);

/// The numbers of blocks, their bytes, pins and names.
Task<Result<proto::Totals>> read_totals(Store& store);

}  // namespace asterism::content
