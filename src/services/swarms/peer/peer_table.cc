#include "services/swarms/peer/peer_table.h"

#include "services/swarms/wire/endpoint.h"

namespace asterism::swarms {

constexpr Duration sweep_every = 10s;

void PeerTable::erase(Swarm& swarm, size_t place) {
  std::swap(swarm.peers[place], swarm.peers.back());
  swarm.places[swarm.peers[place].endpoint] = place;
  swarm.places.erase(swarm.peers.back().endpoint);
  swarm.seeds -= swarm.peers.back().seed;
  swarm.peers.pop_back();
  --size_;
}

void PeerTable::sweep(Swarm& swarm, Instant now) {
  if (now - swarm.swept_at < sweep_every) return;
  swarm.swept_at = now;
  for (size_t place = swarm.peers.size(); place-- > 0;)
    if (swarm.peers[place].expires <= now) erase(swarm, place);
  if (swarm.peers.size() >= swarm.peers.capacity() / 4) return;
  swarm.peers.shrink_to_fit();
  swarm.places.rehash(0);
}

bool PeerTable::put(BytesView swarm, Entry entry, bool completed, Instant now) {
  // Each call sweeps another swarm, so that forgotten ones go without a timer.
  if (const auto next = swarms_.upper_bound(next_swept_); next == swarms_.end()) {
    next_swept_.clear();
  } else {
    next_swept_ = next->first;
    sweep(next->second, now);
    if (next->second.peers.empty()) swarms_.erase(next);
  }
  auto found = swarms_.find(swarm);
  if (size_ >= peers_max_ && (found == swarms_.end() || !found->second.places.contains(entry.endpoint))) return false;
  if (found == swarms_.end()) found = swarms_.try_emplace(Bytes(swarm)).first;
  Swarm& to = found->second;
  const auto [place, is_new] = to.places.try_emplace(entry.endpoint, to.peers.size());
  if (is_new) {
    to.peers.emplace_back();
    ++size_;
  }
  Entry& stored = to.peers[place->second];
  to.completed += completed;
  to.seeds += entry.seed - stored.seed;
  stored = std::move(entry);
  return true;
}

bool PeerTable::is_seed(BytesView swarm, const Bytes& endpoint) const {
  const auto found = swarms_.find(swarm);
  if (found == swarms_.end()) return false;
  const auto place = found->second.places.find(endpoint);
  return place != found->second.places.end() && found->second.peers[place->second].seed;
}

void PeerTable::remove(BytesView swarm, const Bytes& endpoint) {
  const auto found = swarms_.find(swarm);
  if (found == swarms_.end()) return;
  if (const auto place = found->second.places.find(endpoint); place != found->second.places.end())
    erase(found->second, place->second);
  if (found->second.peers.empty()) swarms_.erase(found);
}

Announced PeerTable::answer(BytesView swarm, BytesView asker, size_t wanted, Random& random, Instant now) {
  const auto found = swarms_.find(swarm);
  if (found == swarms_.end()) return {};
  Swarm& from = found->second;
  sweep(from, now);
  const size_t size = from.peers.size();
  Announced told{.counts = {from.seeds, static_cast<uint32_t>(size - from.seeds), from.completed}};
  size_t place = size > wanted ? random.below(size) : 0;
  for (size_t left = size; left > 0 && wanted > 0; --left) {
    const Entry& peer = from.peers[place];
    if (++place == size) place = 0;
    if (peer.endpoint == asker) continue;
    (peer.endpoint.size() == endpoint_v4_bytes ? told.peers : told.peers6) += peer.endpoint;
    --wanted;
  }
  return told;
}

void PeerTable::visit(const std::function<void(BytesView, const Entry&)>& each) const {
  for (const auto& [name, swarm] : swarms_)
    for (const Entry& entry : swarm.peers) each(name, entry);
}

}  // namespace asterism::swarms
