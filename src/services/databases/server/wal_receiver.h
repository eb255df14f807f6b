// The primary's only synchronous standby: it reports WAL as flushed when the group has committed it.
#pragma once

#include "services/databases/server/postmaster.h"
#include "services/databases/state/gate.h"

namespace asterism::databases {

class WalReceiver {
 public:
  WalReceiver(Postmaster& server, Gate& gate) : server_(server), gate_(gate) {}

  /// As of this primary's latest command.
  Instance instance;

  /// The link must be streaming from the position. Ends only with an error.
  Task<Status> run(std::unique_ptr<Link> link, uint64_t position, bool begins_timeline);
  /// The group has this server's WAL up to here.
  uint64_t committed() const { return committed_; }
  /// In the epoch of `instance`, which it updates. Renews the lease.
  Task<Status> propose(Command command);

 private:
  Task<Result<Bytes>> receive_wal(uint64_t position);
  Status report_progress(bool wants_reply);
  Task<Status> watch_silence();

  Postmaster& server_;
  Gate& gate_;
  std::unique_ptr<Link> link_;
  uint64_t committed_ = 0;
  /// None while the group is awaited. It counts ticks, so that a pause of this node is not the server's silence.
  std::optional<Duration> silence_;
};

}  // namespace asterism::databases
