// A group's keys as of one moment, as the records of an RDB file. The group's primary keeps them while they are
// fetched.
#pragma once

#include "services/keys/redis/groups.h"

namespace asterism::keys {

/// Used by one core. Both arguments must outlive it.
class Snapshots {
 public:
  /// Of one node. Each keeps files of the state store from being deleted.
  static constexpr size_t open_max = 8;
  static constexpr Duration idle_max = 60s;

  Snapshots(const ServiceContext& context, KeyGroups& groups);

  /// The groups that have keys or functions, in order. Errors: timeout.
  Task<Result<std::vector<uint32_t>>> used_groups(bool is_cluster);
  /// The first call names only the group; each further one the node and the id of the piece before. Errors: those of
  /// KeyGroups and RdbRecords; not_leader, overloaded; not_found, where the snapshot has ended.
  Task<Result<proto::SnapshotPiece>> next(proto::SnapshotPiece wanted);
  void stop();

 private:
  struct Open;

  Task<Result<Bytes>> serve(RpcRequest request);
  Task<Result<uint64_t>> open(const proto::SnapshotPiece& wanted);
  Task<void> close_idle();

  const ServiceContext& context_;
  KeyGroups& groups_;
  std::map<uint64_t, std::shared_ptr<Open>> open_;
  TaskGroup tasks_;
};

}  // namespace asterism::keys
