// Connections to untrusted peers: inbound ones, outbound ones that are retried until they answer, and those that the
// user adds.
#pragma once

#include <map>
#include <set>

#include "engine/base/log.h"
#include "engine/runtime/channel.h"
#include "front/clients/connections.h"
#include "services/ledgers/peer_conversation.h"

namespace asterism::ledgers {

/// Used by one core.
class PeerConnections {
 public:
  using Id = PeerConversation::Id;

  static constexpr size_t inbound_max = 125, added_max = 100;
  static constexpr Duration tick_every = std::chrono::seconds(30);

  struct Parts {
    Executor& executor;
    const Clock& clock;
    Network& network;
    Log log;
    /// The peers to connect to beside those that the user adds.
    std::function<std::vector<asterism::Address>()> neighbours;
    /// Runs before an inbound peer is served: calls begin() unless that was done.
    std::function<Task<Status>()> open;
    /// Awaited before each message is taken.
    std::function<Task<Status>()> room;
  };

  explicit PeerConnections(Parts parts)
      : parts_(std::move(parts)), tasks_(parts_.executor), inbound_(parts_.executor, parts_.network, inbound_max) {}
  PeerConnections(const PeerConnections&) = delete;

  /// Errors: those of Network::listen.
  Status listen(const asterism::Address& address);
  void stop();

  /// From now on peers are called and listened to. Once; the conversation outlives all connections.
  void begin(PeerConversation& conversation);
  /// There may be something for this peer, or it was dropped.
  void wake(Id id);
  size_t size() const { return connections_.size(); }

  /// There are others.
  void look_for_neighbours();
  /// Stays connected to this address. Errors: already_exists, overloaded.
  Status add(const asterism::Address& address);
  /// Errors: not_found.
  Status remove(const asterism::Address& address);
  void connect_once(const asterism::Address& address);
  const std::set<asterism::Address>& added() const { return added_; }
  /// Cut off, the node has no connections, and neither takes nor makes any.
  void cut_off(bool cut_off);
  bool is_cut_off() const { return cut_off_; }

 private:
  struct Connection;

  Task<void> keep_connected(asterism::Address address);
  Task<void> connect_to(asterism::Address address);
  Task<void> converse(std::unique_ptr<Stream> stream, asterism::Address address, bool is_inbound);
  Task<bool> take_messages(Id id, Bytes& received);
  Task<void> write_messages(Id id, Connection& connection);
  Task<void> tick();
  bool is_wanted(const asterism::Address& address) const;
  void dial(const asterism::Address& address);

  Parts parts_;
  PeerConversation* conversation_ = nullptr;
  bool cut_off_ = false;
  WaitQueue somebody_, back_;
  std::map<Id, Connection*> connections_;
  std::set<asterism::Address> added_, dialled_;
  TaskGroup tasks_;
  Connections inbound_;
};

}  // namespace asterism::ledgers
