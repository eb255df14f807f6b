// Where the files of a torrent lie: in the cluster, or on the machine of a command.
#pragma once

#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/result.h"
#include "engine/base/retry.h"
#include "engine/runtime/task.h"

namespace asterism::swarms {

/// Paths are relative to the folder that holds the torrent's file or directory.
class Store {
 public:
  struct Info {
    bool directory = false;
    uint64_t bytes = 0;
    uint64_t identity = 0;  // differs when the file was replaced
    uint64_t stamp = 0;     // differs when its content has changed; 0: the store cannot tell
    bool executable = false;
    bool is_link = false;  // symbolic or hard: a write would change a file of another name too
  };
  struct Read {
    Bytes bytes;
    uint64_t stamp = 0;  // of the content that the bytes are from
  };
  using Entries = std::vector<std::pair<std::string, Info>>;

  virtual ~Store() = default;
  virtual Task<Result<Info>> find(std::string path) = 0;
  /// By name. Errors: too_large beyond Metainfo::files_max entries.
  virtual Task<Result<Entries>> list(std::string path) = 0;
  /// Fewer bytes only at the end of the file.
  virtual Task<Result<Read>> read(std::string path, uint64_t offset, size_t size) = 0;
  /// Makes a missing file with its directories. Returns the file's identity.
  virtual Task<Result<uint64_t>> write(std::string path, uint64_t offset, Bytes bytes) = 0;
  /// Makes the file durable under another name. Errors: already_exists.
  virtual Task<Status> publish(std::string from, std::string to, bool executable) = 0;
  /// Removes a file. Errors: not_found.
  virtual Task<Status> remove(std::string path) = 0;
  /// The size of writes below which a large file that is filled in random order costs extra; 0: there is none.
  virtual uint32_t run_bytes() const { return 0; }
};

}  // namespace asterism::swarms
