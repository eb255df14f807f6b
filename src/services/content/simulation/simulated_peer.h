// A peer of IPFS in the simulator, with its blocks in memory.
#pragma once

#include <map>

#include "services/content/peers/peers.h"

namespace asterism::content::simulated {

struct MemoryBlocks final : BlockSink {
  Task<Status> put(Block block) override {
    by_hash[std::move(block.cid.hash)] = std::move(block.bytes);
    co_return Status();
  }

  std::map<Multihash, Bytes> by_hash;
};

class OfferingPeer final : private LocalContent {
 public:
  /// A liar changes the last byte of each raw block. The blocks must outlive the peer.
  OfferingPeer(PeersPorts ports, const MemoryBlocks& blocks, bool lies)
      : blocks_(blocks), lies_(lies), peers_(std::move(ports), *this, defects_) {}

  Peers& peers() { return peers_; }

 private:
  struct Source;

  Task<Result<PrivateKey>> identity() override;
  Task<Result<std::vector<std::optional<uint32_t>>>> sizes(std::vector<Cid> cids) override;
  std::unique_ptr<BlockSource> open() override;
  std::vector<PeerAddress> siblings() override { return {}; }
  Task<Result<std::optional<Bytes>>> record(PeerId) override { co_return std::nullopt; }
  Result<uint64_t> check_record(const PeerId&, BytesView) override { return 0; }

  const MemoryBlocks& blocks_;
  const bool lies_;
  const Defects defects_{};
  Peers peers_;
};

}  // namespace asterism::content::simulated
