// Where a backup folder is and how it is opened, from a command's options and the environment.
#pragma once

#include "cli/backup/backup_key.h"
#include "cli/backup/backup_store.h"
#include "cli/backup/s3_protocol.h"
#include "front/command/command.h"

namespace asterism {

/// Empty members are not given.
struct PlaceOptions {
  std::string key_file;
  std::string endpoint, region, authority;
};
/// The options must outlive the command.
void add_place_options(CLI::App& command, PlaceOptions& options);

inline bool is_bucket_url(std::string_view path) { return path.starts_with("s3://"); }

struct BackupPlace {
  std::string path{};              // a folder of this machine, or s3://BUCKET/PREFIX
  S3Access s3{};                   // empty for a folder
  std::optional<BackupKey> key{};  // none: the backups are not encrypted

  /// Options override the variables. Errors: invalid_argument, saying what is missing.
  static Result<BackupPlace> find(std::string path, const PlaceOptions& options);
  /// With these variables and no options, find() gives this place. They have its secrets.
  std::map<std::string, std::string> variables() const;
  /// Changes nothing. Errors: invalid_argument.
  Result<std::unique_ptr<BackupStore>> open_store() const;
};

}  // namespace asterism
