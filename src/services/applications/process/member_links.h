// Carries signals between the members of the cluster, in order, over its RPC.
#pragma once

#include "engine/cluster/member.h"
#include "services/applications/process/processes.h"

namespace asterism::applications {

/// The Erlang node name of a member: n1@127.0.0.1.
std::string node_name(const NodeInfo& node);

/// When signals to a member may have been lost, both sides end their links and monitors with each other, as Erlang
/// nodes do when a connection breaks. Used by one core. The arguments must outlive it.
class MemberLinks {
 public:
  MemberLinks(Member& member, Processes& processes, RpcMethod method);

  /// 0 if no member has this name.
  NodeId member_named(std::string_view node) const;
  void forward(NodeId to, const Signal& signal, const Processes::From& account);
  /// Serves `method`. Errors: corrupt, not_found, wrong_epoch.
  Result<Bytes> receive(const RpcRequest& request);
  /// The account of an instance. Once an instance is known, signals of earlier instances are rejected.
  Processes::From account_of(std::string_view application, uint64_t epoch);

 private:
  /// An application and its epoch, or no name and the number of a connection.
  using Sender = std::pair<std::string, uint64_t>;
  struct Unsent {
    Bytes entry;
    Processes::From account;
    size_t weight = 0;  // counted in the account's unsent_bytes
  };
  struct Peer {
    std::string name;
    /// Rises when this node gives up signals. `heard_*`: the latest from the peer.
    uint64_t session = 1, heard_session = 0, heard_creation = 0;
    bool used = false;  // since the last loss
    std::deque<Unsent> unsent{};
    size_t unsent_bytes = 0;
    bool overflowed = false;
    WaitQueue news{};
    /// The senders of this node whose signals have gone to the peer, and those of them that the peer slows.
    std::map<Sender, std::weak_ptr<Account>> senders{};
    std::vector<Processes::From> slowed{};
    /// The peer's senders that this node slows, and the accounts of the peer's connections.
    std::map<Sender, Processes::From> behind{};
    std::map<uint64_t, std::weak_ptr<Account>> connections{};
  };
  Peer* peer(NodeId id);
  Task<void> transmit(NodeId id, Peer& peer);
  Task<Status> send_batch(NodeId id, Peer& peer);
  Unsent take_unsent(Peer& peer);
  void take_backlogs(NodeId id, Peer& peer, ByteReader in);
  void tell_backlogs(Peer& peer, ByteWriter& out);
  Processes::From account_at(Peer& peer, std::string_view application, uint64_t epoch);
  void give_up(NodeId id, Peer& peer);
  void note_creation(Peer& peer, uint64_t creation);

  Member& member_;
  Processes& processes_;
  const RpcMethod method_;
  std::map<NodeId, std::unique_ptr<Peer>> peers_;
  std::map<std::string, Processes::From, std::less<>> accounts_;
  TaskGroup tasks_;
};

}  // namespace asterism::applications
