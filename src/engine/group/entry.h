// The entries of a consensus group's log, and their numbers.
#pragma once

#include <cstdint>
#include <memory>

#include "engine/base/buffer.h"
#include "engine/base/id.h"

namespace asterism::group {

/// Numbers elections; at most one leader each. 0 precedes every election.
using Term = StrongId<struct TermTag, uint64_t>;
/// The place of an entry in the log. The first entry is 1; 0 is the empty log's end and has term 0.
using LogIndex = StrongId<struct LogIndexTag, uint64_t>;

constexpr LogIndex operator+(LogIndex at, uint64_t by) { return {at.value + by}; }
constexpr LogIndex operator-(LogIndex at, uint64_t by) { return {at.value < by ? 0 : at.value - by}; }
constexpr uint64_t operator-(LogIndex high, LogIndex low) { return high.value - low.value; }
constexpr Term operator+(Term at, uint64_t by) { return {at.value + by}; }

/// A snapshot or a chunk of one, shared and immutable.
using Payload = std::shared_ptr<const Bytes>;
inline Payload make_payload(Bytes bytes) { return std::make_shared<const Bytes>(std::move(bytes)); }

enum class EntryKind : uint8_t {
  normal = 0,         // the state machine's
  config_change = 1,  // payload is the group's members, in force from the moment it is appended
  noop = 2,           // a leader's first entry; the state machine ignores it
};

struct Entry {
  Term term;
  LogIndex index;
  EntryKind kind = EntryKind::normal;
  Buffer payload;  // shared by the log, every follower's message and the state machine

  BytesView bytes() const { return payload; }
  /// What the entry weighs against limits: its payload and a fixed overhead.
  uint64_t cost() const { return bytes().size() + 24; }
};

/// One entry must fit into a record of the write-ahead log and into a message between nodes.
inline constexpr size_t max_entry_bytes = 60 << 20;

/// Lost replicas may have led terms that no survivor has heard of. A replica that returns can tell the new leader's
/// entries from its own only by their terms.
/// Stored ids depend on this number.
inline constexpr uint64_t terms_skipped_after_loss = 100;

}  // namespace asterism::group
