// Carries signals between the members of the cluster, in order, over its RPC.
#pragma once

#include "application/process/processes.h"
#include "cluster/member.h"

namespace asterism::application {

/// The Erlang node name of a member: n1@127.0.0.1.
std::string node_name(const NodeInfo& node);

/// When signals to a member may have been lost, both sides end their links and monitors with each other, as Erlang
/// nodes do when a connection breaks. Used by one core. The arguments must outlive it.
class MemberLinks {
 public:
  /// Called for an instance of this node that has exceeded its account on another.
  using Flooded = std::function<void(const std::string& application, uint64_t epoch)>;
  MemberLinks(Member& member, Processes& processes, RpcMethod method, Flooded flooded);

  /// 0 if no member has this name.
  NodeId member_named(std::string_view node) const;
  void forward(NodeId to, const Signal& signal, const Processes::From& account);
  /// Serves `method`. Errors: corrupt, not_found, wrong_epoch.
  Result<Bytes> receive(const RpcRequest& request);
  /// The account of an instance. Once an instance is known, signals of earlier instances are rejected.
  Processes::From account_of(std::string_view application, uint64_t epoch);

 private:
  struct Peer {
    std::string name;
    /// Rises when this node gives up signals. `heard_*`: the latest from the peer.
    uint64_t session = 1, heard_session = 0, heard_creation = 0;
    bool used = false;  // since the last loss
    std::deque<std::pair<Bytes, Charge>> unsent{};
    size_t unsent_bytes = 0;
    bool overflowed = false;
    WaitQueue news{};
  };
  Peer* peer(NodeId id);
  Task<void> transmit(NodeId id, Peer& peer);
  Task<Status> send_batch(NodeId id, Peer& peer);
  void note_creation(Peer& peer, uint64_t creation);

  Member& member_;
  Processes& processes_;
  const RpcMethod method_;
  const Flooded flooded_;
  std::map<NodeId, std::unique_ptr<Peer>> peers_;
  std::map<std::string, Processes::From, std::less<>> accounts_;
  TaskGroup tasks_;
};

}  // namespace asterism::application
