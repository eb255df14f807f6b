// The blocks that this node wants, and which peer is asked for which, as a step machine. Pure.
#pragma once

#include <deque>
#include <map>

#include "engine/base/time.h"
#include "services/content/peers/bitswap_message.h"

namespace asterism::content {

/// One peer at a time is asked for a block: the least loaded of those whose last answer was good. If there is none, or
/// it fails, all are asked whether they have the block. After each call the owner sends what take_outbox() yields.
class WantTable {
 public:
  using PeerNumber = uint64_t;

  /// A peer has stalled if it is silent for the first time, or leaves one want open for the second. Others are asked.
  static constexpr Duration stall_silence = 1s, stall_delay = 5s;
  /// A want counts as refused after so long a silence: of a peer that was asked for the block, of one that was asked
  /// whether it has it, and of one that has sent a wrong block. No want is open for longer than `answer_limit`.
  static constexpr Duration block_silence_limit = 15s, have_silence_limit = 5s, liar_silence_limit = 2s,
                            answer_limit = 60s;

  struct Request {
    enum class State : uint8_t { asked_have, has, asked_block, stalled, lacks };
    PeerNumber peer = 0;
    State state = State::asked_have;
    Instant asked_at;
  };
  /// It is queued, in flight, or has its block. Only the table changes it.
  struct Entry {
    Cid cid;
    uint64_t sequence = 0;
    size_t claims = 0, waiters = 0;
    std::vector<Request> requests{};  // only in flight
    std::optional<Bytes> block{};
    Instant arrived_at{};
  };
  enum class Outlook : uint8_t { coming, uncertain, refused_by_all };
  /// `wrong`: no want of late has had its hash.
  enum class Arrival : uint8_t { taken, evicted, late, wrong };

  /// Blocks that nobody waits for take at most `memory_bytes`. Half of it may be in flight, which streams can buffer;
  /// the rest keeps the peers busy while a reader waits for its disk.
  explicit WantTable(uint64_t memory_bytes) : memory_bytes_(memory_bytes) {}

  /// The entry lives until each claim is released.
  Entry& claim(const Cid& cid, Instant now);
  void release(Entry& entry, Instant now);
  /// The entry has its block. This releases the claim.
  Bytes take(Entry& entry, Instant now);
  /// An entry with a waiter is fetched even if there is no memory for it.
  void begin_wait(Entry& entry, Instant now);
  void end_wait(Entry& entry) { --entry.waiters; }
  /// Applies the limits in time to an entry that has a waiter and no block.
  Outlook check(Entry& entry, Instant now);

  void add_peer(PeerNumber peer, Instant now);
  void remove_peer(PeerNumber peer, Instant now);
  /// Bytes of the peer have arrived at that time.
  void heard(PeerNumber peer, Instant at);
  /// The wants could not be sent, and count as refused.
  void unreachable(PeerNumber peer, Instant now);
  void take_presence(PeerNumber peer, const BlockPresence& presence, Instant now);
  /// `hash` was computed from `block`.
  Arrival take_block(PeerNumber peer, const Multihash& hash, Bytes block, Instant now);
  /// The peer has sent a wrong block. Its wants go to others too, and it is no longer preferred.
  void distrust(PeerNumber peer, Instant now);

  bool has_outbox(PeerNumber peer) const;
  /// The next message to the peer.
  std::vector<WantlistEntry> take_outbox(PeerNumber peer);
  /// The block for which the peer was asked first, of those that it still owes.
  std::optional<Multihash> first_owed_by(PeerNumber peer) const;
  /// Of blocks that were dropped before anybody took them.
  uint64_t evictions() const { return evictions_; }

 private:
  struct Source {
    bool is_preferred = false, has_lied = false;
    size_t load = 0;  // requests in the state asked_block
    Instant heard_at{};
    std::map<Multihash, WantlistEntry> wants{}, cancels{};  // not sent yet
  };
  using Line = std::map<uint64_t, Entry*>;  // by sequence

  // want_table.cc: which entries are in flight.
  bool has_room_for(size_t in_flight) const;
  void fill(Instant now);
  void start(Entry& entry, Instant now);
  void withdraw(Entry& entry);
  void evict_stale(Instant now);
  void shed_excess();

  // want_requests.cc: whom an entry in flight asks.
  void advance(Entry& entry, Instant now);
  std::optional<PeerNumber> preferred_peer() const;
  void ask(Entry& entry, PeerNumber peer, Request::State state, Instant now);
  void queue_want(const Entry& entry, PeerNumber peer, WantlistEntry::Kind kind);
  void set_state(Request& request, Request::State state);
  void cancel(const Entry& entry, Request& request);
  void stall(PeerNumber peer, Instant now);

  const uint64_t memory_bytes_;
  std::map<Multihash, Entry> entries_;
  Line queued_, in_flight_, held_;
  uint64_t last_sequence_ = 0, last_awaited_ = 0, wants_sent_ = 0;
  uint64_t held_bytes_ = 0, block_estimate_ = 256 << 10, evictions_ = 0;
  std::deque<Multihash> withdrawn_;  // the latest; their blocks may still arrive
  std::map<PeerNumber, Source> sources_;
};

}  // namespace asterism::content
