// One iterative look-up in the DHT, which begins at the connected peers.
#pragma once

#include "engine/overlay/kademlia.h"
#include "services/content/libp2p/host.h"
#include "services/content/peers/dht_message.h"

namespace asterism::content {

/// Sends a request on a stream of its own. The answer to ADD_PROVIDER, which has none, is empty. Errors: timeout, and
/// those of RemotePeer::open() and DhtMessage::decode().
Task<Result<DhtMessage>> ask_dht(RemotePeer& peer, const DhtMessage& request);

/// It dials the peers of which others tell, as far as RemotePeer::follow() allows.
class DhtLookup {
 public:
  using OnAnswer = std::function<void(const RemotePeer& sender, const DhtMessage& answer)>;

  /// The host has a connected peer, and outlives it.
  DhtLookup(Executor& executor, Random& random, PeerHost& host, DhtMessage request, OnAnswer on_answer);

  /// Sends the request to ever nearer peers. Yields the nearest that have answered, none if it takes too long.
  Task<std::vector<std::shared_ptr<RemotePeer>>> run();

 private:
  overlay::Contact remember(DialTarget target);
  Task<void> query(overlay::Kademlia::Query query);
  Task<Result<std::vector<overlay::Contact>>> ask(DialTarget target);

  Executor& executor_;
  PeerHost& host_;
  const DhtMessage request_;
  const OnAnswer on_answer_;
  overlay::Kademlia kademlia_;
  std::map<Bytes, DialTarget, std::less<>> targets_;  // by locator
  WaitQueue query_ended_;
};

}  // namespace asterism::content
