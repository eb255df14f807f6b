// A folder of this machine as the store of a torrent. Its calls block.
#pragma once

#include <map>

#include "services/swarms/peer/store.h"

namespace asterism {

/// It has no stamps, so every piece is hashed when it is read. New files get their mode from the umask.
/// It reads through links and writes to none. Lists leave out pipes, sockets and devices.
class LocalStore final : public swarms::Store {
 public:
  explicit LocalStore(std::string folder) : folder_(std::move(folder)) {}

  Task<Result<Info>> find(std::string path) override;
  Task<Result<Entries>> list(std::string path) override;
  Task<Result<Read>> read(std::string path, uint64_t offset, size_t size) override;
  Task<Result<uint64_t>> write(std::string path, uint64_t offset, Bytes bytes) override;
  Task<Status> publish(std::string from, std::string to, bool executable) override;
  Task<Status> remove(std::string path) override;

 private:
  std::string place(const std::string& path) const { return folder_ + "/" + path; }
  /// A file that this store has to make again gets a new one.
  uint64_t identity(const std::string& path, bool is_new);

  const std::string folder_;
  std::map<std::string, uint64_t> identities_;
  uint64_t last_identity_ = 0;
  uint64_t unwritten_bytes_ = 0;
};

}  // namespace asterism
