// The side of bitswap that fetches: it sends what the WantTable decides, and verifies what arrives.
#pragma once

#include "services/content/peers/bitswap_stream.h"
#include "services/content/peers/peers.h"
#include "services/content/peers/want_table.h"

namespace asterism::content {

class Fetcher {
 public:
  /// Connects to more peers that may have the block. It ends by itself, or is destroyed when the block arrives.
  using Search = std::function<Task<void>(Cid)>;

  /// All references must outlive it.
  Fetcher(const PeersPorts& ports, const Defects& defects, PeersCounters& counters, uint64_t memory_bytes,
          Search search);

  Want want(Cid cid);
  void stop();

  void add_peer(RemotePeer& peer);
  /// After the peer's tasks and handlers are destroyed.
  void remove_peer(const PeerId& id);
  /// Takes the blocks and presences of a message.
  Task<void> take_answers(RemotePeer& peer, BitswapMessage message);

 private:
  friend class Want;

  struct Link {
    Link(RemotePeer& remote, WantTable::PeerNumber peer_number) : peer(remote), number(peer_number) {}

    RemotePeer& peer;
    const WantTable::PeerNumber number;
    WaitQueue has_outbox;
  };

  Task<Result<Bytes>> get(Want::Claim& claim);
  Task<Status> wait_for_block(WantTable::Entry& entry);
  Task<void> run_search(Cid cid, bool& has_ended);
  Task<void> send_wants(Link& link);
  void take_blocks(Link& link, std::vector<Block> blocks);
  /// After each change of the table.
  void flush();
  Instant now() const { return ports_.executor.now(); }

  const PeersPorts& ports_;
  const Defects& defects_;
  PeersCounters& counters_;
  Search search_;
  WantTable table_;
  std::map<PeerId, Link> links_;
  WantTable::PeerNumber last_number_ = 0;
  WaitQueue answered_;
  bool is_stopped_ = false;
};

}  // namespace asterism::content
