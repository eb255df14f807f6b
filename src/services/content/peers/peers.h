// One node among the peers of IPFS: its connections, bitswap in both directions, and the LAN's DHT.
#pragma once

#include <memory>

#include "engine/base/defects.h"
#include "engine/base/log.h"
#include "engine/ports/compute.h"
#include "engine/ports/random.h"
#include "services/content/identity/multiaddr.h"
#include "services/content/ipld/blocks.h"
#include "services/content/libp2p/counters.h"

namespace asterism::content {

/// What this node offers to peers. Calls overlap, and each task may be destroyed at any point.
class LocalContent {
 public:
  virtual ~LocalContent() = default;
  /// Called at the first connection, and at later ones until it has succeeded.
  virtual Task<Result<PrivateKey>> identity() = 0;
  /// For each of up to 256 blocks its size, if we have it. Only the hash counts: the DHT knows no
  /// codec, and asks with `raw`. Never asked for identity CIDs.
  virtual Task<Result<std::vector<std::optional<uint32_t>>>> sizes(std::vector<Cid> cids) = 0;
  /// Of local blocks only.
  virtual std::unique_ptr<BlockSource> open() = 0;
  /// The other nodes of the cluster that are up. Each serves every block that this one has.
  virtual std::vector<PeerAddress> siblings() = 0;
  /// The IPNS record that we store for a name.
  virtual Task<Result<std::optional<Bytes>>> record(PeerId name) = 0;
  /// The sequence number of an IPNS record, if it is valid now.
  virtual Result<uint64_t> check_record(const PeerId& name, BytesView record) = 0;
};

/// All must outlive the Peers.
struct PeersPorts {
  Executor& executor;
  Random& random;
  Network& network;
  Compute& compute;
  /// Dials the host names of connect() and keep(). Null: they are `unsupported`.
  Network* names = nullptr;
  Log log{};
};

struct ConnectedPeer {
  PeerId id{};
  Multiaddr remote{};
  std::vector<Multiaddr> listens_at{};  // as the peer tells, like the agent
  std::string agent{};                  // printable ASCII
  bool is_inbound = false;
  BlockCounts sent{}, received{};
};

/// All numbers only grow.
struct PeersCounters : HostCounters {
  /// Wants and DHT queries of peers, and those of them that failed.
  uint64_t requests = 0, errors = 0;
  BlockCounts sent{}, received{};
  /// Their hash is that of no open want: they are wrong, or came unasked, twice, or after a cancel.
  uint64_t unwanted_blocks = 0;
  /// They were wanted, found no room, and are fetched again.
  uint64_t evicted_blocks = 0;
  uint64_t dht_lookups = 0;
};

class Fetcher;

/// A block that is being fetched. Destroying the handle cancels the want. It must not outlive its Peers.
class Want {
 public:
  Want(Want&& other) noexcept;
  Want& operator=(Want&& other) noexcept;
  ~Want();

  /// The verified block. The handle must live until the task has ended or is destroyed, and may be moved meanwhile.
  /// It keeps its share of the memory until it is destroyed, unless get() has yielded the block, which it does once.
  /// Errors: not_found; unsupported (the hash function); closed (stop()).
  Task<Result<Bytes>> get();

 private:
  friend class Fetcher;
  struct Claim;
  explicit Want(std::unique_ptr<Claim> claim);

  std::unique_ptr<Claim> claim_;
};

/// Does nothing, and has no timer, until a connection is made. Tasks that it returns must end before it is destroyed.
class Peers {
 public:
  static constexpr uint64_t default_memory_bytes = 16 << 20;

  /// `memory_bytes` is for blocks on their way; less than the default counts as the default. `local` and `defects`
  /// must outlive it.
  Peers(PeersPorts ports, LocalContent& local, const Defects& defects, uint64_t memory_bytes = default_memory_bytes);
  ~Peers();

  /// Peers are told `announced`, with the real port if its port is 0. Errors: those of Network::listen.
  Status listen(const Address& address, const Address& announced);
  /// What peers are told, without the peer id.
  const std::vector<Multiaddr>& addresses() const;
  /// Closes everything for good. What waits ends with an error.
  void stop();

  /// Without a peer id in the address, whoever answers is taken. Errors: unavailable, timeout, overloaded, closed;
  /// corrupt and unsupported (the handshake); unauthorized (another peer answered); invalid_argument (a node of this
  /// cluster); those of LocalContent::identity().
  Task<Result<PeerId>> connect(Multiaddr address);
  /// False if it was not connected. A peer of keep() is dialled again.
  bool disconnect(const PeerId& id);
  std::vector<ConnectedPeer> connected() const;
  /// Dials these peers at once, and again with back-off whenever they are lost. Replaces those of an earlier call.
  void keep(std::vector<Multiaddr> addresses);
  const PeersCounters& counters() const;

  /// Blocks are fetched ahead as far as memory allows: first the wants that were made after the one last awaited.
  Want want(Cid cid);
  /// Blocks that peers have wanted in vain may be there now.
  void blocks_added();

  // The DHT. All end at once if no connected peer serves it. Errors of all: closed (stop()).

  /// Tells the nearest peers that this node has the block. Yields how many were told.
  Task<Result<size_t>> provide(Cid cid);
  /// Without the nodes of this cluster.
  Task<Result<std::vector<PeerAddress>>> find_providers(Cid cid);
  /// Yields how many peers have stored the IPNS record.
  Task<Result<size_t>> put_record(PeerId name, Bytes record);
  /// The valid record with the highest sequence number that peers have, or have put here. It does not ask
  /// LocalContent::record(). Errors: not_found.
  Task<Result<Bytes>> get_record(PeerId name);

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace asterism::content
