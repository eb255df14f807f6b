// Stores the primary's base backups. A new backup counts, and replaces the old, once another server has confirmed it.
// rule_on() has the exceptions.
#pragma once

#include "services/databases/server/disk_guard.h"
#include "services/databases/server/witness.h"

namespace asterism::databases {

class BaseKeeper {
 public:
  /// Waits until the group has all WAL that the server has flushed, and yields its end.
  using AwaitGroup = std::function<Task<Result<uint64_t>>()>;

  BaseKeeper(Postmaster& server, WalReceiver& wal, Witness& witness, DiskGuard& disks, AwaitGroup await_group)
      : server_(server), wal_(wal), witness_(witness), disks_(disks), await_group_(std::move(await_group)) {}

  /// Stores a base backup. An instance's first one needs no confirmation.
  Task<Status> store();
  /// Stores a base backup whenever one is due. Ends only with the server.
  Task<Status> run();
  /// Returns why no new base backup counts although one is due, or else an empty string.
  const std::string& trouble() const { return trouble_; }
  bool is_damaged() const { return is_damaged_; }

 private:
  Task<Result<proto::BaseCheck>> upload_within_room();
  Task<Status> discard_upload();
  Task<Result<proto::BaseCheck>> upload();
  Task<Result<uint64_t>> store_pieces(Program& packer);
  Task<Status> confirm(proto::BaseCheck check);
  Task<std::map<NodeId, Testimony>> ask_witnesses(const proto::BaseCheck& check);
  bool is_newest_refuted() const { return witness_.on_newest().verdict() == Testimony::OBJECTS; }
  Error damage(std::string_view evidence);
  void warn(std::string_view reason);

  Postmaster& server_;
  WalReceiver& wal_;
  Witness& witness_;
  DiskGuard& disks_;
  const AwaitGroup await_group_;
  bool is_damaged_ = false;  // until a base backup is confirmed
  std::string trouble_;
};

}  // namespace asterism::databases
