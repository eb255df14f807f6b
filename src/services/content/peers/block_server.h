// The side of bitswap that answers peers' wants.
#pragma once

#include "services/content/peers/bitswap_stream.h"
#include "services/content/peers/peers.h"
#include "services/content/peers/wantlist.h"

namespace asterism::content {

/// Each peer that has sent a want has one task. Blocks are sent as LocalContent gives them, without a check.
class BlockServer {
 public:
  /// All must outlive it.
  BlockServer(Executor& executor, LocalContent& local, PeersCounters& counters)
      : local_(local), counters_(counters), retry_timer_(executor), executor_(executor) {}

  void take_wants(RemotePeer& peer, std::vector<WantlistEntry> wants, bool replaces_all);
  /// After the peer's tasks are destroyed.
  void remove_peer(const PeerId& id) { clients_.erase(id); }
  void blocks_added();

 private:
  struct Client {
    explicit Client(RemotePeer& remote) : peer(remote), outlet(remote) {}

    RemotePeer& peer;
    BitswapOutlet outlet;
    Wantlist wantlist;
    bool retries_missing = false;
    std::unique_ptr<BlockSource> source;  // kept while wants keep coming
    WaitQueue has_work;
  };
  struct Present {
    WantlistEntry want;
    uint32_t size = 0;
  };
  using Sizes = std::vector<std::optional<uint32_t>>;

  Task<void> serve(Client& client);
  Task<Status> answer(Client& client, std::vector<WantlistEntry> wants);
  Task<Sizes> look_up(const std::vector<WantlistEntry>& wants);
  Task<Status> send_blocks(Client& client, std::span<const Present> blocks, uint64_t bytes);
  Task<Result<Bytes>> read_block(Client& client, const Cid& cid);
  static void add_missing(Client& client, const WantlistEntry& want, BitswapMessage& answer);

  LocalContent& local_;
  PeersCounters& counters_;
  std::map<PeerId, Client> clients_;
  Timer retry_timer_;
  Executor& executor_;
};

}  // namespace asterism::content
