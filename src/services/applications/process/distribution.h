// The connections of this node to Erlang nodes, in both directions.
#pragma once

#include "engine/runtime/channel.h"
#include "services/applications/erlang/port_mapper.h"
#include "services/applications/erlang/wire.h"
#include "services/applications/process/processes.h"

namespace asterism::applications {

/// Used by one core. The arguments must outlive it.
class Distribution {
 public:
  static constexpr size_t peers_max = 256;
  /// While so much waits for all peers together, one that has more than its share is disconnected. Senders are not
  /// charged for it, or a peer that does not read could stop an application.
  static constexpr size_t unsent_bytes_max = 64 << 20, unsent_share_bytes = unsent_bytes_max / peers_max;
  /// The hosts to which connections are made.
  enum class Reach : uint8_t { none, loopback, all };
  struct Options {
    std::string cookie;
    Reach reach = Reach::none;
    uint16_t mapper_port = PortMapper::standard_port;
    /// Whether a name is that of a member of the cluster, which no peer may take.
    std::function<bool(std::string_view node)> is_member;
    /// Takes the signals for a node to which no connection can be made. Processes::node_down must follow if they cannot
    /// be delivered.
    std::function<void(const std::string& node, std::vector<Signal> signals)> relay;
    /// Called when a connection has ended.
    std::function<void(const std::string& node)> lost;
  };

  Distribution(Executor& executor, Network& network, Random& random, Processes& processes, Options options, Log log);

  /// Serves an accepted connection. It ends when the handshake has.
  Task<void> accept(std::unique_ptr<Stream> stream);
  /// For Processes::Surroundings. Connects to the node if necessary.
  void forward(const Signal& signal);
  bool is_connected(std::string_view node) const;
  /// The connected nodes.
  std::vector<std::string> peers() const;

 private:
  struct Peer {
    std::string name;
    std::unique_ptr<Wire> wire{};  // null while it is being connected
    bool dialling = false, broken = false;
    Bytes unsent{};
    Charge charge{};  // for `unsent`
    WaitQueue news{};
  };

  Peer* open(const std::string& name);
  void abandon(Peer& peer);
  Handshake::Own own() const;
  Task<Status> shake_hands(Wire& wire, Handshake& handshake);
  Task<Result<std::unique_ptr<Wire>>> dial(std::string name);
  Task<void> keep(std::shared_ptr<Peer> peer);
  Task<void> try_to_connect(Peer& peer);
  void lose(Peer& peer);
  Task<Status> receive(Peer& peer);
  Task<Status> wait_for_bytes(Peer& peer);
  Status refuse(Peer& peer, BytesView frame, const Error& error);
  Task<Status> wait_for_room(Peer& peer, Account& account, bool for_cast);
  Task<void> transmit(Peer& peer);
  Task<void> drop_unreachable();

  Executor& executor_;
  Network& network_;
  Random& random_;
  Processes& processes_;
  const Options options_;
  Log log_;
  std::map<std::string, std::shared_ptr<Peer>, std::less<>> peers_;
  const Processes::From unsent_ = std::make_shared<Account>();
  uint64_t connections_ = 0;           // ever
  std::set<std::string> unreachable_;  // beyond peers_max
  TaskGroup tasks_;
};

}  // namespace asterism::applications
