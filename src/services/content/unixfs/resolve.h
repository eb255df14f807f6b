// From a path to its block, through directories, HAMTs and the links of dag-cbor and dag-json.
//
// Errors of all: those of the source and of the decoders.
#pragma once

#include "services/content/ipld/blocks.h"
#include "services/content/unixfs/content_path.h"
#include "services/content/unixfs/unixfs_node.h"

namespace asterism::content {

struct ResolvedPath {
  Cid cid;                               // the last block; it has been read only if there is a remainder
  std::vector<std::string> remainder{};  // segments within the last block; they lead to a value that is no link
  std::vector<Cid> roots{};              // for X-Ipfs-Roots: the path's root, then the block of each segment
  std::vector<Cid> passed{};             // the blocks before the last one, shards included, in order
};

/// Errors: also not_found, `no link named "a" under CID`.
Task<Result<ResolvedPath>> resolve_path(BlockSource& source, ContentPath path);
/// Tells that error from the not_found of a missing block.
bool is_missing_link(const Error& error);

/// The value at the end of the path, for `dag get`.
Task<Result<Node>> load_value(BlockSource& source, ResolvedPath path);
/// Reads one block.
Task<Result<UnixfsNode>> stat_unixfs(BlockSource& source, Cid cid);
/// Reads only the shards on the way to the name, and appends them to `passed`. None if there is no such entry.
Task<Result<std::optional<UnixfsEntry>>> find_entry(BlockSource& source, UnixfsNode directory, std::string name,
                                                    std::vector<Cid>* passed = nullptr);

}  // namespace asterism::content
