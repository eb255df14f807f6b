// Which peers a WantTable asks for a block.
#include <algorithm>

#include "engine/base/assert.h"
#include "services/content/peers/want_table.h"

namespace asterism::content {

namespace {

using RequestState = WantTable::Request::State;

/// A peer that takes no messages is not told of more cancels.
constexpr size_t unsent_cancels_max = 1024;

WantTable::Request* request_to(WantTable::Entry& entry, WantTable::PeerNumber peer) {
  const auto found = std::ranges::find(entry.requests, peer, &WantTable::Request::peer);
  return found != entry.requests.end() ? &*found : nullptr;
}

const WantTable::Request* request_in(const WantTable::Entry& entry, RequestState state) {
  const auto found = std::ranges::find(entry.requests, state, &WantTable::Request::state);
  return found != entry.requests.end() ? &*found : nullptr;
}

}  // namespace

void WantTable::advance(Entry& entry, Instant now) {
  ASSERT(in_flight_.contains(entry.sequence));
  if (request_in(entry, RequestState::asked_block)) return;
  if (const Request* holder = request_in(entry, RequestState::has))
    return ask(entry, holder->peer, RequestState::asked_block, now);
  if (entry.requests.empty()) {
    if (const std::optional<PeerNumber> peer = preferred_peer())
      return ask(entry, *peer, RequestState::asked_block, now);
  }
  for (const auto& [peer, source] : sources_)
    if (!request_to(entry, peer)) ask(entry, peer, RequestState::asked_have, now);
}

std::optional<WantTable::PeerNumber> WantTable::preferred_peer() const {
  if (sources_.size() == 1) return sources_.begin()->first;
  std::optional<PeerNumber> best;
  for (const auto& [peer, source] : sources_)
    if (source.is_preferred && (!best || source.load < sources_.at(*best).load)) best = peer;
  return best;
}

void WantTable::ask(Entry& entry, PeerNumber peer, RequestState state, Instant now) {
  Request* request = request_to(entry, peer);
  if (request == nullptr) request = &entry.requests.emplace_back();
  request->peer = peer;
  request->asked_at = now;
  set_state(*request, state);
  queue_want(entry, peer, state == RequestState::asked_block ? WantlistEntry::Kind::block : WantlistEntry::Kind::have);
}

void WantTable::queue_want(const Entry& entry, PeerNumber peer, WantlistEntry::Kind kind) {
  // Falling priorities make Kubo answer in the order of the wants.
  const auto priority = static_cast<int32_t>(INT32_MAX - wants_sent_++ % INT32_MAX);
  sources_.at(peer).wants[entry.cid.hash] = {
      .cid = entry.cid, .kind = kind, .priority = priority, .sends_dont_have = true};
}

void WantTable::set_state(Request& request, RequestState state) {
  Source& source = sources_.at(request.peer);
  source.load -= request.state == RequestState::asked_block;
  source.load += state == RequestState::asked_block;
  request.state = state;
}

void WantTable::cancel(const Entry& entry, Request& request) {
  set_state(request, RequestState::lacks);
  Source& source = sources_.at(request.peer);
  source.wants.erase(entry.cid.hash);
  if (source.cancels.size() < unsent_cancels_max)
    source.cancels[entry.cid.hash] = {.cid = entry.cid, .kind = WantlistEntry::Kind::cancel};
}

void WantTable::stall(PeerNumber peer, Instant now) {
  sources_.at(peer).is_preferred = false;
  for (const auto& [sequence, entry] : in_flight_) {
    Request* request = request_to(*entry, peer);
    if (request == nullptr || request->state != RequestState::asked_block) continue;
    set_state(*request, RequestState::stalled);
    advance(*entry, now);
  }
}

WantTable::Outlook WantTable::check(Entry& entry, Instant now) {
  ASSERT(entry.waiters > 0 && !entry.block);
  const auto silence_of = [&](const Request& request) {
    return now - std::max(request.asked_at, sources_.at(request.peer).heard_at);
  };
  if (const Request* active = request_in(entry, RequestState::asked_block)) {
    if (silence_of(*active) < stall_silence && now - active->asked_at < stall_delay) return Outlook::coming;
    // The want may have been lost with a stream.
    queue_want(entry, active->peer, WantlistEntry::Kind::block);
    stall(active->peer, now);
  }
  bool is_open = false;
  for (Request& request : entry.requests) {
    Duration limit = request.state == RequestState::asked_have ? have_silence_limit : block_silence_limit;
    if (sources_.at(request.peer).has_lied) limit = liar_silence_limit;
    if (silence_of(request) >= limit || now - request.asked_at >= answer_limit) set_state(request, RequestState::lacks);
    is_open |= request.state != RequestState::lacks;
  }
  return is_open ? Outlook::uncertain : Outlook::refused_by_all;
}

void WantTable::add_peer(PeerNumber peer, Instant now) {
  sources_[peer] = {};
  for (const auto& [sequence, entry] : in_flight_) advance(*entry, now);
}

void WantTable::remove_peer(PeerNumber peer, Instant now) {
  sources_.erase(peer);
  for (const auto& [sequence, entry] : in_flight_) {
    std::erase_if(entry->requests, [&](const Request& request) { return request.peer == peer; });
    advance(*entry, now);
  }
}

void WantTable::heard(PeerNumber peer, Instant at) {
  Source& source = sources_.at(peer);
  source.heard_at = std::max(source.heard_at, at);
}

void WantTable::unreachable(PeerNumber peer, Instant now) {
  Source& source = sources_.at(peer);
  source.is_preferred = false;
  source.wants.clear();
  for (const auto& [sequence, entry] : in_flight_) {
    if (Request* request = request_to(*entry, peer)) set_state(*request, RequestState::lacks);
    advance(*entry, now);
  }
}

void WantTable::take_presence(PeerNumber peer, const BlockPresence& presence, Instant now) {
  const auto found = entries_.find(presence.cid.hash);
  Request* request = found != entries_.end() ? request_to(found->second, peer) : nullptr;
  // The want was cancelled, or has got its block meanwhile.
  if (request == nullptr) return;
  Source& source = sources_.at(peer);
  source.is_preferred = presence.is_present && !source.has_lied;
  if (!presence.is_present) {
    set_state(*request, RequestState::lacks);
  } else if (request->state == RequestState::asked_have) {
    // No later HAVE counts, or a peer could keep the want open for ever by changing its mind.
    set_state(*request, RequestState::has);
  }
  advance(found->second, now);
}

void WantTable::distrust(PeerNumber peer, Instant now) {
  sources_.at(peer).has_lied = true;
  stall(peer, now);
}

bool WantTable::has_outbox(PeerNumber peer) const {
  const Source& source = sources_.at(peer);
  return !source.wants.empty() || !source.cancels.empty();
}

std::vector<WantlistEntry> WantTable::take_outbox(PeerNumber peer) {
  Source& source = sources_.at(peer);
  std::vector<WantlistEntry> entries;
  bool is_wanted_again = false;
  for (auto& [hash, entry] : std::exchange(source.cancels, {})) {
    is_wanted_again |= source.wants.contains(hash);
    entries.push_back(std::move(entry));
  }
  // Kubo would merge a cancel and a want of one message into a cancel.
  if (is_wanted_again) return entries;
  for (auto& [hash, entry] : std::exchange(source.wants, {})) entries.push_back(std::move(entry));
  std::ranges::sort(entries, std::greater(), &WantlistEntry::priority);
  return entries;
}

std::optional<Multihash> WantTable::first_owed_by(PeerNumber peer) const {
  for (const auto& [sequence, entry] : in_flight_) {
    const Request* request = request_to(*entry, peer);
    if (request != nullptr && request->state != RequestState::lacks) return entry->cid.hash;
  }
  return std::nullopt;
}

}  // namespace asterism::content
