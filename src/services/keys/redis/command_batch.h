// Runs commands for a sender that has no connection of Redis: those of commands/table.h, in RESP2.
#pragma once

#include "services/keys/commands/command.h"
#include "services/keys/redis/server.h"
#include "services/keys/resp/value.h"

namespace asterism::keys {

/// Commands of one group run in their order, and groups run side by side. A command that would block gets the reply of
/// its timeout at once. In the cluster's keyspace, SCAN and DBSIZE cover all slots, and create no group.
class CommandBatch {
 public:
  /// A command's name and arguments. Not empty.
  using Words = std::vector<Bytes>;

  /// No further command begins after this time, or after replies of so many bytes.
  static constexpr Duration time_limit = 20s;
  static constexpr size_t replies_bytes_max = 8 << 20;
  /// Parsed replies take far more memory than their bytes, so their lines are limited too.
  static constexpr size_t reply_lines_max = 400'000;

  /// The server must outlive it. Without a user it has all rights.
  CommandBatch(Server& server, std::optional<Principal> user, Address from, uint32_t database, bool is_cluster);

  /// Once. Gives one reply for each command; every failure is an error reply.
  Task<std::vector<resp::Value>> run(const std::vector<Words>& commands);
  uint32_t database() const { return database_; }

 private:
  struct Queued {
    Bytes request;
    bool writes = false;
    resp::Value* reply = nullptr;
  };

  Task<Status> admit(const Words& words, resp::Value& reply);
  Result<uint32_t> group_for(const Command& command, Arguments arguments) const;
  Task<void> run_queued();
  Task<void> run_in_group(uint32_t group, std::span<const Queued> queued);
  Task<Result<size_t>> run_some(uint32_t group, std::span<const Queued> queued);
  Task<Result<std::vector<uint32_t>>> used_slot_groups();
  Task<Result<resp::Value>> read_group(uint32_t group, Arguments arguments);
  Task<Result<resp::Value>> scan_slots(Arguments arguments);
  Task<Result<resp::Value>> count_slots(Arguments arguments);

  Server& server_;
  const std::optional<Principal> user_;
  const Address from_;
  uint32_t database_;
  const bool is_cluster_;
  const Instant deadline_;
  std::map<uint32_t, std::vector<Queued>> queued_;  // by group
  size_t replies_bytes_ = 0, reply_lines_ = 0;
};

}  // namespace asterism::keys
