#include "services/content/simulation/simulated_peer.h"

namespace asterism::content::simulated {

struct OfferingPeer::Source final : BlockSource {
  explicit Source(const OfferingPeer& of) : peer(of) {}

  Task<Result<Bytes>> get(Cid cid) override {
    const auto found = peer.blocks_.by_hash.find(cid.hash);
    if (found == peer.blocks_.by_hash.end()) co_return fail(ErrorCode::not_found, "the peer lacks {}", cid);
    Bytes bytes = found->second;
    if (peer.lies_ && cid.codec == codec::raw) bytes.back() ^= 1;
    co_return bytes;
  }
  void expect(std::vector<Cid>) override {}
  Task<Result<Unfolded>> measure(Cid) override { co_return fail(ErrorCode::unsupported, "peers measure nothing"); }

  const OfferingPeer& peer;
};

Task<Result<PrivateKey>> OfferingPeer::identity() {
  co_return PrivateKey(Bytes(PrivateKey::seed_bytes, lies_ ? 'l' : 'h'));
}

Task<Result<std::vector<std::optional<uint32_t>>>> OfferingPeer::sizes(std::vector<Cid> cids) {
  std::vector<std::optional<uint32_t>> sizes(cids.size());
  for (size_t place = 0; place < cids.size(); ++place) {
    const auto found = blocks_.by_hash.find(cids[place].hash);
    if (found != blocks_.by_hash.end()) sizes[place] = static_cast<uint32_t>(found->second.size());
  }
  co_return sizes;
}

std::unique_ptr<BlockSource> OfferingPeer::open() { return std::make_unique<Source>(*this); }

}  // namespace asterism::content::simulated
