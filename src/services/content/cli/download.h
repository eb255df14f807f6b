// Writes the tar of Kubo's `get` as files of this machine.
#pragma once

#include <set>

#include "engine/runtime/real/system_file.h"
#include "services/content/cli/tar_reader.h"

namespace asterism {

/// The first entry becomes `output`. It writes only into directories that it has made, and replaces nothing.
/// Errors of both calls: already_exists, corrupt, io.
class IpfsDownload {
 public:
  explicit IpfsDownload(std::string output) : output_(std::move(output)) {}

  Status take(BytesView bytes);
  Status finish() const;
  uint64_t files() const { return files_; }
  uint64_t bytes() const { return bytes_; }

 private:
  Status begin(const TarEntry& entry);

  const std::string output_;
  TarReader reader_;
  std::optional<std::string> root_;    // the first entry's path in the tar
  std::set<std::string> directories_;  // that were made
  std::string path_;                   // of the latest entry
  Descriptor file_;
  uint64_t files_ = 0, bytes_ = 0;
};

}  // namespace asterism
