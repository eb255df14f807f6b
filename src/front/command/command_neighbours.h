// What the commands of one service use of another one. That one sets it when it adds its commands.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "engine/base/bytes.h"
#include "engine/base/result.h"
#include "engine/runtime/task.h"

namespace asterism {

class RealCore;

/// Copies between this machine and the cluster's files. Errors: those of `asterism fs put` and `get`.
class FileTransfer {
 public:
  virtual ~FileTransfer() = default;
  /// Does nothing where the cluster has a file of that path.
  virtual Task<Status> put_if_missing(std::string local, std::string remote) = 0;
  virtual Task<Status> get(std::string remote, std::string local) = 0;
};

/// Each is null where the program lacks that service.
struct CommandNeighbours {
  /// The core must outlive the transfer. Errors: not_found, unavailable, saying what to do.
  Result<std::unique_ptr<FileTransfer>> (*open_files)(RealCore& core, const std::string& data,
                                                      std::string user) = nullptr;
  /// The SHA-256 that a content address names; none where the text is no such address. Errors: unsupported.
  Result<std::optional<Bytes>> (*hash_of_address)(const std::string& text) = nullptr;
};

inline CommandNeighbours& command_neighbours() {
  static CommandNeighbours neighbours;
  return neighbours;
}

}  // namespace asterism
