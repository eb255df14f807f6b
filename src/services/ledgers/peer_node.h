// The common part of nodes with untrusted peers: a map on disk and connections, asleep until needed.
#pragma once

#include "engine/ports/random.h"
#include "engine/storage/durable_map.h"
#include "services/ledgers/peer_connections.h"

namespace asterism::ledgers {

/// Opens no file and no connection before a client or a peer comes. Used by one core.
class PeerNode {
 public:
  struct Parts {
    Executor& executor;
    const Clock& clock;
    Random& random;
    Disk& disk;
    Network& network;
    Log log;
    std::function<std::vector<asterism::Address>()> neighbours;  // see PeerConnections
    DurableMap::Options map;                                     // but for the name of its log
    /// Makes a chain of what the map has, and what is said of it to peers. Both are there until stop().
    std::function<Result<PeerConversation*>(DurableMap&)> open_chain;
  };

  explicit PeerNode(Parts parts);
  PeerNode(const PeerNode&) = delete;

  /// Whether the node has ever been awake. Errors: io.
  Task<Result<bool>> was_used();
  /// Completes when the chain is open. Errors: corrupt, io, no_space; it may be tried again.
  Task<Status> open();
  bool is_open() const { return is_open_; }
  void stop();

  /// Once open() has completed.
  DurableMap& map() { return *map_; }
  PeerConnections& connections() { return connections_; }
  const PeerConnections& connections() const { return connections_; }

 private:
  Task<void> wake_up();
  Task<Result<PeerConversation*>> open_chain();

  Parts parts_;
  std::unique_ptr<DurableMap> map_;
  bool is_open_ = false, opening_ = false;
  Status opened_as_;  // what came of it
  WaitQueue opened_;
  PeerConnections connections_;
  TaskGroup tasks_;
};

}  // namespace asterism::ledgers
