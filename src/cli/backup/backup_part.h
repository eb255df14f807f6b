// One node's part of the tables in a backup (services/tables/replica/table_backup.h), read from its beginning to its
// end.
#pragma once

#include "cli/backup/backup_folder.h"
#include "services/tables/cli/saved_node.h"

namespace asterism {

/// The folder and the part must outlive the result. Errors: corrupt.
Result<std::unique_ptr<SavedNode>> open_backup_part(const BackupFolder& folder, const BackupManifest::Part& part);

}  // namespace asterism
