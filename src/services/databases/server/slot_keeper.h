// The primary's slots of logical replication: the group stores them, and their readers get only what the group has.
// See docs/internals/replication-slots.md.
#pragma once

#include "services/databases/server/catalog.h"
#include "services/databases/server/wal_receiver.h"
#include "services/databases/state/slots.h"

namespace asterism::databases {

class SlotKeeper {
 public:
  SlotKeeper(Postmaster& server, WalReceiver& wal) : server_(server), wal_(wal) {}

  /// Starts saving the slots, once a second while there are any. The server must already have the group's slots.
  Task<Status> start();
  /// Completes when the group has the slots and the WAL that the server has by now.
  Task<Status> save();
  /// Completes when no failover can drop what the replication connection's process has sent so far. Errors:
  /// unauthorized if the process poses as the synchronous standby.
  Task<Status> await_sent(uint32_t process_id);

 private:
  Task<Status> keep_saving();
  Task<Result<std::vector<TextRow>>> ask(std::string text);
  Task<Result<SlotReading>> read_protected();
  Task<Status> store(const Slots& slots);
  void hold_catalog(uint64_t xmin, uint64_t held_xmin);

  Postmaster& server_;
  WalReceiver& wal_;
  Catalog catalog_{server_};  // separate from the logins' catalog, which waits while a database is created
  Semaphore saving_{1};
  bool is_unsettled_ = false;    // another save() is needed, even without stored slots
  std::optional<Bytes> stored_;  // the group's Slots; none: unknown
  uint64_t requested_xmin_ = 0;  // set by the last hold_catalog(); the server may not have read it yet
};

}  // namespace asterism::databases
