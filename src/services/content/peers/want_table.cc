#include "services/content/peers/want_table.h"

#include "engine/base/assert.h"
#include "engine/base/contains.h"

namespace asterism::content {

namespace {

/// It bounds the number of wants in flight, since a block's size is not known before it arrives.
constexpr uint64_t block_estimate_min = 32 << 10;
constexpr size_t withdrawn_max = 1024;
/// After this time a block that nobody has taken gives way to the wants of another reader.
constexpr Duration held_stale_after = 1s;
/// A peer is asked again for a block if its refusal is older than this when the wait begins.
constexpr Duration refusal_stale_after = 5s;

}  // namespace

WantTable::Entry& WantTable::claim(const Cid& cid, Instant now) {
  const auto [place, is_new] = entries_.try_emplace(cid.hash, Entry{.cid = cid, .sequence = ++last_sequence_});
  Entry& entry = place->second;
  ++entry.claims;
  if (is_new) queued_[entry.sequence] = &entry;
  fill(now);
  return entry;
}

void WantTable::release(Entry& entry, Instant now) {
  if (--entry.claims > 0) return;
  ASSERT(entry.waiters == 0);
  withdraw(entry);
  queued_.erase(entry.sequence);
  entries_.erase(entries_.find(entry.cid.hash));
  fill(now);
}

Bytes WantTable::take(Entry& entry, Instant now) {
  ASSERT(entry.block);
  Bytes block;
  if (entry.claims > 1) {
    block = *entry.block;
  } else {
    held_bytes_ -= entry.block->size();
    block.swap(*entry.block);
  }
  release(entry, now);
  return block;
}

void WantTable::begin_wait(Entry& entry, Instant now) {
  ++entry.waiters;
  last_awaited_ = entry.sequence;
  if (entry.block) return;
  if (queued_.contains(entry.sequence)) {
    evict_stale(now);
    start(entry, now);
    fill(now);
    return;
  }
  std::erase_if(entry.requests, [&](Request& request) {
    const bool is_stale = request.state == Request::State::lacks && now - request.asked_at > refusal_stale_after;
    if (is_stale) cancel(entry, request);
    return is_stale;
  });
  advance(entry, now);
}

bool WantTable::has_room_for(size_t in_flight) const {
  const uint64_t bytes = in_flight * block_estimate_;
  return bytes <= memory_bytes_ / 2 && held_bytes_ + bytes <= memory_bytes_;
}

void WantTable::fill(Instant now) {
  while (!queued_.empty() && has_room_for(in_flight_.size() + 1)) {
    const auto next = queued_.upper_bound(last_awaited_);
    start(*(next != queued_.end() ? next : queued_.begin())->second, now);
  }
}

void WantTable::start(Entry& entry, Instant now) {
  queued_.erase(entry.sequence);
  in_flight_[entry.sequence] = &entry;
  advance(entry, now);
}

/// Makes it a queued entry, whatever it was.
void WantTable::withdraw(Entry& entry) {
  if (!entry.requests.empty()) withdrawn_.push_back(entry.cid.hash);
  if (withdrawn_.size() > withdrawn_max) withdrawn_.pop_front();
  // Also the peer that has delivered gets a cancel: without one, Helia does not send a block twice within 5 s.
  for (Request& request : entry.requests) cancel(entry, request);
  entry.requests.clear();
  if (entry.block) held_bytes_ -= entry.block->size();
  entry.block.reset();
  in_flight_.erase(entry.sequence);
  held_.erase(entry.sequence);
  queued_[entry.sequence] = &entry;
}

void WantTable::evict_stale(Instant now) {
  for (auto next = held_.begin(); next != held_.end() && held_bytes_ > memory_bytes_ / 2;) {
    Entry& entry = *(next++)->second;
    if (entry.waiters > 0 || now - entry.arrived_at < held_stale_after) continue;
    withdraw(entry);
    ++evictions_;
  }
}

/// The blocks are much larger than was estimated, so the latest wants would find no room.
void WantTable::shed_excess() {
  if (in_flight_.size() * block_estimate_ <= memory_bytes_) return;
  std::vector<Entry*> unawaited;
  for (const auto& [sequence, entry] : in_flight_)
    if (entry->waiters == 0) unawaited.push_back(entry);
  for (; !unawaited.empty() && !has_room_for(in_flight_.size()); unawaited.pop_back()) withdraw(*unawaited.back());
}

WantTable::Arrival WantTable::take_block(PeerNumber peer, const Multihash& hash, Bytes block, Instant now) {
  const auto found = entries_.find(hash);
  if (found == entries_.end()) return contains(withdrawn_, hash) ? Arrival::late : Arrival::wrong;
  Entry& entry = found->second;
  if (entry.block) return Arrival::late;
  Source& source = sources_.at(peer);
  source.is_preferred = !source.has_lied;
  // The estimate rises at once and falls slowly.
  block_estimate_ = std::max<uint64_t>({block.size(), block_estimate_ - block_estimate_ / 8, block_estimate_min});
  withdraw(entry);
  const bool has_room = entry.waiters > 0 || held_bytes_ + block.size() <= memory_bytes_;
  if (has_room) {
    queued_.erase(entry.sequence);
    held_[entry.sequence] = &entry;
    held_bytes_ += block.size();
    entry.block = std::move(block);
    entry.arrived_at = now;
  }
  evictions_ += !has_room;
  shed_excess();
  fill(now);
  return has_room ? Arrival::taken : Arrival::evicted;
}

}  // namespace asterism::content
