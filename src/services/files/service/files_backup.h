// Files in a backup: the namespace as it was at one moment, saved by the leader of its group.
//
// Items are paths, each directory before what it holds. A head is a files::proto::Answer with the entry, its attributes
// and its quota. The content of a file or symbolic link is records of bytes and of holes. A file with several names is
// saved under each, so that any directory can be restored alone.
#pragma once

#include "front/service/service_backup.h"
#include "services/files/cluster_files.h"

namespace asterism {

class FilesBackup final : public ServiceBackup {
 public:
  /// The first byte of a record of content. Bytes follow it, or the length of a hole as a varint.
  static constexpr char bytes_kind = 'd', hole_kind = 'z';

  /// The files must outlive it.
  explicit FilesBackup(ClusterFiles& files) : files_(files) {}

  Task<BackupPlan> plan(Instant deadline) override;
  Task<Status> save(std::string part, BackupWriter& out) override;
  /// Directories that both sides have are no conflict: they are merged.
  Task<Status> check(RestoreOrder order, BackupReader& heads) override;
  Task<Status> restore(RestoreOrder order, BackupReader& in) override;

 private:
  ClusterFiles& files_;
};

}  // namespace asterism
