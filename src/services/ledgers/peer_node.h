// The common part of nodes with untrusted peers: a map on disk and connections, asleep until needed.
#pragma once

#include "engine/base/defects.h"
#include "engine/ports/random.h"
#include "engine/storage/durable_map.h"
#include "services/ledgers/peer_connections.h"

namespace asterism::ledgers {

/// Opens no file and no connection before a client or a peer comes. Used by one core.
class PeerNode {
 public:
  /// What the references name must outlive the node.
  struct Parts {
    Executor& executor;
    const Clock& clock;
    Random& random;
    Disk& disk;
    Network& network;
    Log log;
    /// Where the cluster's other nodes listen for peers, as far as they run.
    std::function<std::vector<asterism::Address>()> neighbours;
    Defects defects{};
    uint64_t memory_bytes = 4 << 20;  // see DurableMap
    bool background_compaction = true;
  };

  PeerNode(const PeerNode&) = delete;

  /// For peers. Errors: those of Network::listen.
  Status listen(const asterism::Address& address) { return connections_.listen(address); }
  /// Whether the node has ever been awake. Errors: io.
  Task<Result<bool>> was_used();
  /// Completes when the chain is open. Errors: corrupt, io, no_space; it may be tried again.
  Task<Status> open();
  bool is_open() const { return is_open_; }
  void stop();

  PeerConnections& connections() { return connections_; }
  const PeerConnections& connections() const { return connections_; }

  // The next three need an open node.
  DurableMap& map() { return *map_; }
  /// Completes when all that was done before survives a loss of power.
  Task<Status> durable() { return map_->durable(); }
  /// To be awaited before each block that is added.
  Task<Status> room() { return map_->room(); }

 protected:
  /// `folder`: of the map.
  PeerNode(Parts parts, std::string folder);
  /// A subclass must call stop() in its own destructor, while its chain still exists.
  ~PeerNode() = default;

  /// Creates the chain from the map's content, and returns its conversation with peers. Both must last until stop().
  virtual Result<PeerConversation*> open_chain(DurableMap& map) = 0;

  const Parts parts_;
  TaskGroup tasks_;

 private:
  Task<void> wake_up();
  Task<Result<PeerConversation*>> open_map_and_chain();

  const std::string folder_;
  std::unique_ptr<DurableMap> map_;
  bool is_open_ = false, opening_ = false;
  Status opened_as_;  // what came of it
  WaitQueue opened_;
  PeerConnections connections_;
};

}  // namespace asterism::ledgers
