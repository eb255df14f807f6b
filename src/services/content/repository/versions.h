// A history of trees, as in Git. A version is a block of dag-cbor:
//
//   {"tree": link, "parent": link or null, "message": text, "author": text, "time": RFC 3339, "hidden": boolean}
//
// A commit makes its version the head of the key, and the key's name lead to /ipfs/VERSION/tree. The head stays when
// the name is published otherwise. The latest version is pinned, and through it all earlier ones.
//
// Errors of all: those of RequestBlocks and of keys.h.
#pragma once

#include "services/content/repository/keys.h"
#include "services/content/repository/request_blocks.h"

namespace asterism::content {

struct Version {
  static constexpr size_t message_bytes_max = 16 << 10;

  Cid cid{}, tree{};
  std::optional<Cid> parent{};
  std::string message{}, author{};
  WallTime time{};
  /// Whether its commit took names that begin with a dot. Earlier releases did not record that.
  std::optional<bool> with_hidden{};
};

/// Errors: also invalid_argument if the block is no version.
Task<Result<Version>> read_version(BlockSource& source, Cid cid);
/// The head, or else the version that the record's path leads to, if it has that form.
std::optional<Cid> latest_version(const proto::Name& name);
/// A key's name or id for its latest version, or a version's CID; "~N" behind it goes back N versions.
/// Errors: also not_found, invalid_argument.
Task<Result<Version>> find_version(RequestBlocks& blocks, std::string revision);

struct CommittedPath {
  Version version;
  std::string below;  // empty, or it begins with a slash
};
/// Splits "/site~1/a/b" behind the longest revision. Errors: also not_found.
Task<Result<CommittedPath>> find_committed_path(RequestBlocks& blocks, std::string path);
/// As find_committed_path(), but the version is the latest one, whatever "~N" says.
Task<Result<CommittedPath>> find_latest_path(RequestBlocks& blocks, std::string path);

struct Commit {
  std::string key;  // it is generated if there is none of this name
  Cid tree;
  std::string message{};
  bool with_hidden = true;
};
struct Committed {
  Version version;
  PeerId name;
  bool is_new = true;  // false if the latest version has this tree already: it is then that one
};
/// Errors: unauthorized. Call it before the tree is imported, which can take long.
Task<Status> check_commit(Store& store, Caller caller, std::string key);
/// Finishes `blocks`, which may hold the tree's blocks. Concurrent commits follow one another.
Task<Result<Committed>> commit(RequestBlocks& blocks, Caller caller, Commit order);

struct Pruned {
  Cid latest;
  uint64_t kept = 0;
  bool has_dropped = false;
};
inline constexpr uint64_t kept_versions_max = 10'000;
/// Drops all but the latest `kept` versions of the key's history. These get new CIDs, since each names its parent.
/// Errors: also invalid_argument.
Task<Result<Pruned>> prune(RequestBlocks& blocks, Caller caller, std::string key, uint64_t kept);

}  // namespace asterism::content
