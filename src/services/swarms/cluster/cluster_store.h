// A directory of the cluster as the store of a torrent.
#pragma once

#include <deque>

#include "front/service/neighbours.h"
#include "services/swarms/peer/store.h"
#include "services/swarms/wire/metainfo.h"

namespace asterism::swarms {

/// Acts for one user, whose permissions are checked whenever a file is opened. It neither reads nor sets modes.
class ClusterStore final : public Store {
 public:
  /// An open file is read for so long before it is opened again, which shows changes.
  static constexpr Duration reopen_after = 2s;

  ClusterStore(FileAccess& files, const Clock& clock, std::string user, std::string folder)
      : files_(files), clock_(clock), user_(std::move(user)), folder_(std::move(folder)) {}

  Task<Result<Info>> find(std::string path) override;
  Task<Result<Entries>> list(std::string path) override;
  Task<Result<Read>> read(std::string path, uint64_t offset, size_t size) override;
  Task<Result<uint64_t>> write(std::string path, uint64_t offset, Bytes bytes) override;
  Task<Status> publish(std::string from, std::string to, bool executable) override;
  Task<Status> remove(std::string path) override;
  /// The file system rewrites a file that has more than an extent for each MiB, and holds the old bytes meanwhile.
  uint32_t run_bytes() const override { return 4 << 20; }
  /// The present stamp of each file of the torrent; 0 for one that is missing or not chosen by `only`.
  Task<Result<std::vector<uint64_t>>> stamps(const Metainfo& metainfo, std::vector<std::string> only);

 private:
  struct Opened {
    std::string path;
    std::shared_ptr<FileAccess::Reader> reader;
    Instant at;
  };

  std::string absolute(const std::string& path) const { return (folder_ == "/" ? "" : folder_) + "/" + path; }
  Task<Result<std::shared_ptr<FileAccess::Reader>>> open(std::string path);
  Task<Status> create(std::string path);
  void forget_readers();

  FileAccess& files_;
  const Clock& clock_;
  const std::string user_, folder_;
  std::deque<Opened> opened_;
  uint64_t writes_ = 0;
};

}  // namespace asterism::swarms
