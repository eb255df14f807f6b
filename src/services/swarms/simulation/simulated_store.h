// A store in memory, for peers in the simulator.
#pragma once

#include <map>

#include "services/swarms/peer/store.h"

namespace asterism::swarms {

class SimulatedStore final : public Store {
 public:
  std::map<std::string, Bytes> files;
  /// Of every file. A seed whose stamps stay while its bytes change sends wrong pieces.
  uint64_t stamp = 0;
  uint32_t wanted_run_bytes = 0;
  size_t writes = 0;

  Task<Result<Info>> find(std::string path) override {
    if (files.contains(path)) co_return Info{false, files[path].size(), 0, stamp};
    const auto below = files.lower_bound(path + "/");
    if (below == files.end() || !below->first.starts_with(path + "/")) co_return missing(path);
    co_return Info{.directory = true};
  }
  Task<Result<Entries>> list(std::string path) override {
    std::map<std::string, Info> found;
    for (const auto& [name, bytes] : files) {
      if (!name.starts_with(path + "/")) continue;
      const std::string rest = name.substr(path.size() + 1);
      found[rest.substr(0, rest.find('/'))] = {rest.contains('/'), bytes.size(), 0, stamp};
    }
    co_return Entries(found.begin(), found.end());
  }
  Task<Result<Read>> read(std::string path, uint64_t offset, size_t size) override {
    if (!files.contains(path)) co_return missing(path);
    co_return Read{files[path].substr(std::min(offset, files[path].size()), size), stamp};
  }
  Task<Result<uint64_t>> write(std::string path, uint64_t offset, Bytes bytes) override {
    ++writes;
    Bytes& file = files[path];
    file.resize(std::max(file.size(), offset + bytes.size()));
    file.replace(offset, bytes.size(), bytes);
    co_return 0;
  }
  Task<Status> publish(std::string from, std::string to, bool) override {
    if (files.contains(to)) co_return fail(ErrorCode::already_exists, "{} exists", to);
    files[to] = std::move(files[from]);
    files.erase(from);
    co_return Status();
  }
  Task<Status> remove(std::string path) override {
    if (files.erase(path) == 0) co_return missing(path);
    co_return Status();
  }
  uint32_t run_bytes() const override { return wanted_run_bytes; }

 private:
  static std::unexpected<Error> missing(const std::string& path) {
    return fail(ErrorCode::not_found, "{} does not exist", path);
  }
};

}  // namespace asterism::swarms
