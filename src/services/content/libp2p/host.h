// A host of libp2p: it listens, dials, and hands the peers' streams to their protocols.
#pragma once

#include "engine/base/log.h"
#include "engine/runtime/one_shot.h"
#include "services/content/libp2p/remote_peer.h"

namespace asterism::content {

class HostOwner {
 public:
  virtual ~HostOwner() = default;
  virtual Task<Result<PrivateKey>> identity() = 0;
  /// No connection is made with such a peer.
  virtual bool is_sibling(const PeerId& id) = 0;
  /// At a peer's first connection, before any of its streams is handled.
  virtual void on_connected(RemotePeer& peer) = 0;
  /// The peer's last connection has ended, and its handlers and tasks are destroyed.
  virtual void on_disconnected(RemotePeer& peer) = 0;
};

/// All must outlive the PeerHost.
struct HostPorts {
  Executor& executor;
  Random& random;
  Network& network;
  Network* names = nullptr;  // dials host names
  StreamMemory& memory;
  HostCounters& counters;
  HostOwner& owner;
  Log log{};
};

/// It answers identify and ping by itself.
class PeerHost {
 public:
  /// At the bound, a new connection replaces that of the longest idle peer which the user has not chosen.
  static constexpr size_t connections_max = 64;
  /// Two hosts that dial one another at once keep both connections, as go-libp2p does.
  static constexpr size_t connections_of_a_peer_max = 2;
  /// In each direction.
  static constexpr size_t handshakes_max = 32;

  using Handler = std::function<Task<Status>(RemotePeer&, MuxStream&)>;
  using PeerMap = std::map<PeerId, std::shared_ptr<RemotePeer>>;

  explicit PeerHost(HostPorts ports);
  ~PeerHost() { stop(); }

  /// A stream lives as long as its handler runs. Identify names the protocols that have one.
  void handle(std::string_view protocol, Handler handler);
  /// Errors: closed, and those of Network::listen.
  Status listen(const Address& address, Address announced);
  /// Closes everything for good.
  void stop();
  bool is_stopped() const { return is_stopped_; }

  /// Yields a connected peer that is identified, or has failed to be. Equal dials share one attempt, which goes on if
  /// its callers are cancelled. Errors: see Peers::connect().
  Task<Result<std::shared_ptr<RemotePeer>>> dial(DialTarget target);
  /// Null unless it is connected.
  std::shared_ptr<RemotePeer> find(const PeerId& id) const;
  /// Includes peers whose connections were closed in this turn.
  const PeerMap& peers() const { return peers_; }
  const std::vector<Multiaddr>& addresses() const { return addresses_; }
  /// Known once a peer has been connected.
  const PeerId& id() const { return id_; }

 private:
  using Dialled = OneShot<std::shared_ptr<RemotePeer>>;

  // host_dials.cc
  Task<void> accept_all(Listener& listener);
  Task<void> accept_one(std::unique_ptr<Stream> stream, Counted handshake);
  std::shared_ptr<RemotePeer> find_target(const DialTarget& target) const;
  Task<Result<std::shared_ptr<RemotePeer>>> share_dial(const DialTarget& target);
  Task<void> run_dial(std::string key, DialTarget target);
  Task<Result<std::shared_ptr<RemotePeer>>> dial_address(const DialTarget& target, const Multiaddr& address);
  Task<Status> load_identity();
  Status check_foreign(const PeerId& id);
  Task<Result<std::shared_ptr<RemotePeer>>> upgrade(std::unique_ptr<Stream> stream, const DialTarget* dialled);

  bool make_room(Standing standing);
  std::shared_ptr<RemotePeer> add_connection(const PeerId& id, std::unique_ptr<SecureSocket> socket);
  Task<void> serve(std::shared_ptr<RemotePeer> peer, std::shared_ptr<Muxer> connection);
  void end_connection(RemotePeer& peer, const Muxer& connection);
  Task<void> serve_stream(RemotePeer& peer, std::unique_ptr<MuxStream> stream);
  std::vector<std::string> protocols() const;
  Task<void> ask_identify(RemotePeer& peer);
  Task<Status> take_identify(RemotePeer& peer, MuxStream& stream);
  Task<Status> answer_identify(RemotePeer& peer, MuxStream& stream);

  HostPorts ports_;
  std::map<std::string, Handler> handlers_;
  std::optional<PrivateKey> identity_;
  PeerId id_;
  Semaphore loading_identity_{1};
  std::vector<Multiaddr> addresses_;
  std::vector<std::unique_ptr<Listener>> listeners_;
  PeerMap peers_;
  std::map<std::string, std::vector<Dialled::Sender>> dials_;
  size_t inbound_handshakes_ = 0;
  bool is_stopped_ = false;
  TaskGroup tasks_;
};

}  // namespace asterism::content
