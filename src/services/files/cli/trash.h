// Where `rm` puts files, as Hadoop's commands do: /user/NAME/.Trash. Nodes empty it.
#pragma once

#include "services/files/cli/remote_files.h"

namespace asterism {

class Trash {
 public:
  /// None where the nodes keep no trash.
  static Task<Result<std::optional<Trash>>> find(RemoteFiles& files);

  /// It is there already, or is the trash itself: it can only be removed.
  bool holds(const std::string& path) const;
  /// Says where it is now. Errors: not_found; invalid_argument for an ancestor of the trash.
  Task<Result<std::string>> take(RemoteFiles& files, std::string path) const;

 private:
  explicit Trash(std::string root) : root_(std::move(root)) {}
  std::string root_;
};

}  // namespace asterism
