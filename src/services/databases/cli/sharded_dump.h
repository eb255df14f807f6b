// Dumps a sharded database as a script for a PostgreSQL without shards. The dump has only whole transactions.
// See docs/internals/database-shards.md#backups.
#pragma once

#include <deque>

#include "services/databases/cli/client_programs.h"

namespace asterism::databases {

class ShardedDump {
 public:
  /// Returns null if the database has no shards. `programs` must outlive the dump.
  static Task<Result<std::unique_ptr<ShardedDump>>> open(ClientPrograms& programs, Connection database);

  const std::vector<std::string>& instances() const { return instances_; }
  /// Returns the script's next bytes, or none at its end. The script needs DumpFilter::leave_out_shards().
  Task<Result<Bytes>> read();

 private:
  /// A part of the script: literal text, or else the output of a run of pg_dump.
  struct Part {
    Bytes text{};
    size_t shard = 0;
    std::vector<std::string> options{};
  };

  ShardedDump(ClientPrograms& programs, Connection database) : programs_(programs), database_(std::move(database)) {}
  Connection connection_to(size_t shard) const;
  Task<Status> take_snapshots();
  Task<Status> list_parts();

  ClientPrograms& programs_;
  const Connection database_;
  std::vector<std::string> instances_, snapshots_;
  std::vector<std::unique_ptr<Psql>> sessions_;  // whose transactions keep the snapshots
  std::deque<Part> parts_;
  std::unique_ptr<Tool> running_;
};

}  // namespace asterism::databases
