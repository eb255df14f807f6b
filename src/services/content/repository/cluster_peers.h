// The cluster among the peers of IPFS. Each node is a peer with an id of its own, and serves all blocks.
#pragma once

#include "front/service/secret_random.h"
#include "services/content/peers/peers.h"
#include "services/content/store/store.h"

namespace asterism::content {

/// A peer of the cluster, over all nodes that are connected to it.
struct ClusterPeer {
  PeerId id;
  Multiaddr address;  // without the id
  std::string agent;
  bool is_inbound = false;
  uint64_t sent_bytes = 0, received_bytes = 0;
  std::vector<std::string> nodes{};  // their names
};

/// Errors of all calls: those of Store and of Peers.
class ClusterPeers final : private LocalContent {
 public:
  /// The store must outlive it, and be stopped before it is destroyed.
  explicit ClusterPeers(Store& store);

  Peers& local() { return peers_; }
  /// Errors: those of Network::listen.
  Status listen(const Address& address);
  void report(MetricsPage& page) const;
  /// This node's key, which is derived from a secret of the cluster and never changes.
  Task<Result<PrivateKey>> identity() override;
  /// Those of the other nodes that are up; none before identity() has succeeded.
  std::vector<PeerAddress> siblings() override;

  /// Connects this node, and then the others as far as they can.
  Task<Result<PeerId>> connect(Multiaddr address);
  /// False if no node was connected to it.
  Task<bool> disconnect(PeerId id);
  /// By id. Nodes that do not answer are left out.
  Task<std::vector<ClusterPeer>> all();
  /// Connects this node to the peers of the others, before it fetches.
  Task<void> gather();

 private:
  using Answers = std::map<NodeId, proto::Peers>;

  Task<Result<std::vector<std::optional<uint32_t>>>> sizes(std::vector<Cid> cids) override;
  std::unique_ptr<BlockSource> open() override;
  Task<Result<std::optional<Bytes>>> record(PeerId name) override;
  Result<uint64_t> check_record(const PeerId& name, BytesView record) override;

  PrivateKey key_of_node(NodeId node) const;
  Bytes describe_connected() const;
  Task<Answers> call_nodes(RpcMethod method, Bytes payload);
  Task<void> dial(Multiaddr address);

  Store& store_;
  ServiceContext& context_;
  SecretRandom random_;
  Bytes secret_;
  std::map<NodeId, PeerId> ids_;
  std::map<PeerId, Instant> failed_dials_;
  Peers peers_;
};

}  // namespace asterism::content
