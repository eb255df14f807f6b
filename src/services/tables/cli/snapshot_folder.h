// One node's part of a snapshot, read from its folder on this machine, without the cluster. Nothing in it is changed.
#pragma once

#include <memory>
#include <string>

#include "engine/runtime/real/core.h"
#include "services/tables/cli/saved_node.h"

namespace asterism {

/// Used by one core, which must outlive it.
class SnapshotFolder final : public SavedNode {
 public:
  /// Reads every file whole and compares it with its checksum. Errors: not_found where the folder holds no snapshot;
  /// corrupt, naming the file; unsupported; io.
  static Task<Result<std::unique_ptr<SnapshotFolder>>> open(RealCore& core, std::string path);

  const std::string& path() const override { return path_; }
  const SnapshotManifest& manifest() const override { return manifest_; }
  const tables::Schema& schema() const override { return schema_; }
  std::unique_ptr<SavedRows> rows(uint32_t table) override { return rows_in_store(*store_, table); }

 private:
  explicit SnapshotFolder(std::string path) : path_(std::move(path)) {}
  Status read_manifest();
  Status read_schema();
  Task<Status> open_store(RealCore& core);

  std::string path_;
  SnapshotManifest manifest_;
  ClusterState cluster_;  // empty; the schema wants one
  tables::Schema schema_{cluster_};
  std::unique_ptr<Disk> disk_;
  std::unique_ptr<KeyValueStore> store_;
};

}  // namespace asterism
