// Whether a later server may resume in a server's folder. See docs/internals/databases.md.
#pragma once

#include "services/databases/server/postmaster.h"

namespace asterism::databases {

class ServerFolder {
 public:
  explicit ServerFolder(Postmaster& server) : server_(server), group_(server.group) {}

  struct Kept {
    uint64_t generation = 0;    // the generation of the folder's data
    uint64_t checked_base = 0;  // see note_checked()
  };
  /// Prepares the folder of an earlier server for a standby. It first waits for the group's majority, and until the
  /// replica has caught up. An error says why the folder is of no use.
  Task<Result<Kept>> reopen();
  /// Syncs the folder after its server has ended, so that the files survive a power cut. Errors: as reopen().
  Task<Result<Kept>> sync();

  enum class Lasts : uint8_t { until_reboot, always };
  /// Records that the folder has the instance's data, on a timeline that the group has. `always` is for a synced folder
  /// whose server has fsync.
  Task<Status> mark(const Instance& instance, Lasts lasts);
  /// Records that no server in this folder needs to check that base backup again.
  Task<Status> note_checked(uint64_t base);
  /// Stores in the group the rest of its latest timeline's WAL up to `end`, which a primary has left in this folder.
  /// Errors: wrong_epoch if another timeline has begun.
  Task<Status> store_rest_of_wal(uint32_t timeline, uint64_t end);

 private:
  std::string origin(const Instance& instance) const;

  Postmaster& server_;
  InstanceGroup& group_;
};

}  // namespace asterism::databases
