// A standby's copies of the slots of logical replication. PostgreSQL loads slots only when it starts, and can advance
// them afterwards. See docs/internals/replication-slots.md.
#pragma once

#include "services/databases/server/catalog.h"
#include "services/databases/state/slots.h"

namespace asterism::databases {

class SlotCopies {
 public:
  SlotCopies(Postmaster& server, Catalog& catalog) : server_(server), group_(server.group), catalog_(catalog) {}

  /// Writes the slots of this node's replica, and the WAL that they need, to the folder before the server starts.
  Task<Status> install();
  /// Advances and drops the copies as the replica's slots change. Ends the server's run if a copy has been missing for
  /// long, so that the next server loads it. The task may be cancelled and started again.
  Task<void> follow(std::function<uint64_t()> replayed);
  /// Errors: wrong_epoch if only a restart gives the server all slots.
  Task<Status> check_for_claim();
  /// Whether the replica's slots are still those that check_for_claim() has found in the server.
  bool is_checked() const { return checked_version_ == group_.known().slots_version(); }
  /// Advances the copies to the stored positions. Call it after the promotion, and before any client connects.
  Task<Status> finish();

 private:
  /// Maps each of the server's slots that has its WAL to its database, or to "" if the database is gone.
  using Databases = std::map<std::string, std::string>;

  Task<Status> write_files(Program& script, Bytes wal_listing);
  Task<Result<Databases>> compare();
  Task<Status> drop(std::string name);
  Task<Status> advance(Slot stored, std::string database, int times);
  Task<Result<bool>> advance_all(uint64_t replayed);
  const Slot* find_lacking(bool counts_short_lived) const;

  Postmaster& server_;
  InstanceGroup& group_;
  Catalog& catalog_;
  Slots stored_;                        // the replica's slots at the last comparison
  std::map<std::string, Slot> copies_;  // for each copy, the stored slot that it was loaded from or advanced to
  uint64_t stored_version_ = 0, installed_version_ = 0;
  std::optional<uint64_t> checked_version_;
};

}  // namespace asterism::databases
