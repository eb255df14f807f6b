// Computes a table's manifests after a change, and chooses the snapshots to expire and the files to compact. Pure.
#pragma once

#include <set>

#include "services/streams/iceberg/manifests.h"

namespace asterism::streams::iceberg {

struct FileChange {
  std::vector<DataFile> added{};
  std::set<std::string> removed{};  // the locations of the files to remove
  bool removes_all = false;
  bool keeps_rows = false;  // the change is a compaction
};

/// A manifest of the current snapshot.
struct OpenManifest {
  Manifest manifest;
  std::shared_ptr<const ManifestEntries> entries{};  // null unless needs_entries()
};

/// Returns for each manifest whether next_snapshot() needs its entries.
std::vector<bool> needs_entries(const Manifests& manifests, const FileChange& change);

struct NextSnapshot {
  json::object snapshot;    // without its manifest list
  Manifests manifests;      // the first is the new manifest, still without its location and size
  ManifestEntries entries;  // the entries of the new manifest
};

/// Errors: serialization_failure (a file to remove is gone), program_limit_exceeded, and those of
/// check_manifest() and check_not_encrypted() for what the snapshot keeps.
SqlResult<NextSnapshot> next_snapshot(const Metadata& metadata, const std::vector<OpenManifest>& current,
                                      const FileChange& change, int64_t id, int64_t now_ms);
/// The updates that make the snapshot the current one.
json::array updates_to_add(const Metadata& metadata, const json::object& snapshot);

/// The small files that are worth merging, or none.
std::vector<const Contents::File*> files_to_compact(const Metadata& metadata, const Contents& contents);
/// Returns the ids of the snapshots that were replaced long enough ago. A tagged snapshot never expires.
std::set<int64_t> expired_snapshots(const Metadata& metadata, int64_t now_ms);

}  // namespace asterism::streams::iceberg
