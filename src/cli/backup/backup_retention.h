// Which backups `--keep` and `--keep-daily` delete.
#pragma once

#include "cli/backup/backup_folder.h"

namespace asterism {

/// 0: the option is not given.
struct KeepRule {
  uint32_t newest = 0, days = 0;

  bool deletes() const { return newest > 0 || days > 0; }
};
/// The rule must outlive the command.
void add_keep_options(CLI::App& command, KeepRule& rule);

/// Keeps the `newest` complete backups, one at least, and all later ones. It also keeps the last complete backup of
/// each of the latest `days` days (UTC) that have one. So it needs no clock, and time without backups deletes none.
class KeepCounter {
 public:
  explicit KeepCounter(KeepRule rule) : rule_(rule) {}
  /// Takes the backups from the newest to the oldest.
  bool keeps(WallTime taken, bool is_complete);

 private:
  const KeepRule rule_;
  uint32_t complete_ = 0;
  std::set<int64_t> kept_days_;
};

struct BackupRetention {
  std::vector<uint32_t> deleted;   // ascending
  std::vector<std::string> notes;  // why others are spared
};

/// Of the backups that the rule does not keep, it spares the last that has some data without a replica, such as the
/// wallet of a node that was replaced, and the last that has one of the services `not_built`. Errors: those of the
/// folder.
Result<BackupRetention> plan_retention(const BackupFolder& folder, KeepRule rule,
                                       std::span<const std::string> not_built);

}  // namespace asterism
