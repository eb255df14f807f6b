// Files in the simulator. Clients write, append to, rename, remove and read them by HDFS's protocol through any node:
// bytes that were synced or closed are in every later read, and a renamed file has one of its names at every moment.
#pragma once

#include <map>

#include "front/simulation/workload.h"

namespace asterism::simulation {

/// How busy the files of a run are.
struct FilePlan {
  uint32_t writers = 1;
  uint32_t readers = 1;
  double large_share = 0.1;  // of writes that are too large to lie with the file's name
  Duration think_most = 100ms;
  Duration patience = 2s;  // for one operation

  static FilePlan from(Random& random);
  std::string describe() const;
};

class FileLoad : public Workload {
 public:
  FileLoad(ClientView& cluster, Verdict& verdict, Random& plan);
  std::string describe() const override { return plan_.describe(); }

  /// Fails the verdict where that takes more than the limit.
  Task<void> set_up() override;
  void start() override;
  /// On a cluster that is whole again: every file is there once, with its content, and nothing else is.
  Task<void> final_check() override;
  /// Of a large file, which the first call writes. Its name is looked up where the names are led.
  Task<Status> read_locally(Site site) override;

 private:
  class Session;

  /// What may be found. While something is done to a file, and ever after where the outcome is unknown, that
  /// is its state before and after, and of what is written any part.
  struct File {
    std::vector<std::string> paths{};  // one of them; where it moves, the old one first
    bool may_lack = true, may_exist = false;
    Bytes content{};
    size_t least_bytes = 0;  // of the content
    uint64_t changes = 0;    // rises with every change of the above
  };
  enum class Outcome : uint8_t { done, unknown };

  Task<void> write(uint32_t writer);
  Task<Outcome> change(Session& session, File& file);
  Task<Outcome> create(Session& session, File& file);
  Task<Outcome> append(Session& session, File& file);
  Task<Outcome> rename(Session& session, File& file);
  Task<Outcome> remove(Session& session, File& file);
  Task<Status> send(Session& session, File& file, Bytes bytes, bool creates);
  Outcome judge(const File& file, const char* what, const Status& done);
  Task<void> read(uint32_t reader);
  Task<bool> look_at(Session& session, const File& file);
  /// Adds the paths with their files' ids.
  Task<bool> list(Session& session, size_t directory, std::map<std::string, uint64_t>& found);

  FilePlan plan_;
  std::vector<std::unique_ptr<File>> files_;  // all that there ever were
  std::string large_path_;                    // of read_locally()
};

}  // namespace asterism::simulation
