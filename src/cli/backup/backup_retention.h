// Which backups `--keep` deletes.
#pragma once

#include "cli/backup/backup_folder.h"

namespace asterism {

struct BackupRetention {
  std::vector<uint32_t> deleted;   // ascending
  std::vector<std::string> notes;  // why others are spared
};

/// Keeps the newest `count` complete backups and all later ones. Of the earlier ones it spares the last that has some
/// data without a replica, such as the wallet of a node that was replaced, and the last that has one of the services
/// `not_built`. Errors: those of the folder.
Result<BackupRetention> plan_retention(const BackupFolder& folder, size_t count,
                                       std::span<const std::string> not_built);

}  // namespace asterism
