// Between the cluster's files and UnixFS.
#pragma once

#include "services/content/repository/request_blocks.h"
#include "services/content/unixfs/import_options.h"
#include "services/content/unixfs/tree_diff.h"

namespace asterism::content {

/// It may be read while the task runs.
struct TreeProgress {
  uint64_t files = 0, bytes = 0;
  uint64_t unchanged_files = 0, unchanged_bytes = 0;  // among those: not read by an import, or not written by an export
};

struct TreeImport {
  std::string path;
  ImportOptions options{};
  bool with_hidden = false;   // names that begin with a dot
  bool with_private = false;  // entries below `path` that not everybody may read; otherwise one is an error
};

/// Puts a file of the cluster, or a directory with its regular files and directories; the caller then calls finish().
/// It needs the caller's right to read each of them. A file of more than 64 KiB is not copied: its blocks refer to a
/// clone. Each file is taken as it is at one moment, but not the whole tree.
/// Errors: invalid_argument for a private entry; those of FileAccess, RequestBlocks and the importers.
Task<Result<Imported>> import_cluster_tree(RequestBlocks& blocks, Caller caller, TreeImport order,
                                           TreeProgress& progress);

/// Which names that begin with a dot count as part of a directory of the cluster. If a tree lacks one of the others, it
/// stays in an export, and is no change in a comparison.
struct TrackedHidden {
  bool all = true;
  std::optional<Cid> tree{};  // unless `all`: those that this tree has at the same place
};

struct TreeExport {
  Cid root;
  std::string path;
  bool replaces = false;
  TrackedHidden tracked{};
};
/// Paths of the cluster that the tree lacks.
struct Exported {
  std::vector<std::string> removed{}, kept{};
};

/// Makes `path` equal to a file or a tree, in the caller's name. Directories and equal files that are there already are
/// left alone. All that differs is written beside `path` first, and then renamed into place, one entry at a time.
/// Symbolic links in the tree are an error. It also removes what interrupted exports have left beside `path`.
/// Errors: already_exists unless `replaces`, and if a file would replace a directory in which a name stays; too_large;
/// those of FileAccess and TreeWalk.
Task<Result<Exported>> export_cluster_tree(RequestBlocks& blocks, Caller caller, TreeExport wanted,
                                           TreeProgress& progress);

struct ClusterChange {
  std::string path;  // of the cluster
  TreeChange::Kind kind = TreeChange::Kind::changed;
};
/// How `path` has changed from a file or a tree, by path. It writes nothing. Errors: those of export_cluster_tree().
Task<Result<std::vector<ClusterChange>>> compare_cluster_tree(RequestBlocks& blocks, Caller caller, Cid root,
                                                              std::string path, TrackedHidden tracked,
                                                              TreeProgress& progress);

}  // namespace asterism::content
