// What one peer wants from this node. Pure.
#pragma once

#include <map>

#include "services/content/peers/bitswap_message.h"

namespace asterism::content {

/// A want is queued, then taken, and then either settled or missing. A missing want stays until it is cancelled.
class Wantlist {
 public:
  /// At the bound a new want replaces the oldest missing one, or is dropped.
  static constexpr size_t wants_max = 2048;

  /// Returns how many wants were dropped.
  size_t apply(std::vector<WantlistEntry> entries, bool replaces_all);
  /// In the order of their messages, and by priority within a message.
  std::vector<WantlistEntry> take(size_t count_max);
  /// False if the peer has cancelled or changed the want since take().
  bool is_taken(const Multihash& hash) const;
  // These two ignore a want that is not taken.
  void settle(const Multihash& hash);
  void miss(const Multihash& hash);
  /// Queues the missing wants again. They get no second DONT_HAVE.
  void retry_missing();

  bool has_queued() const { return !queued_.empty(); }
  size_t size() const { return wants_.size(); }

 private:
  enum class State : uint8_t { queued, taken, missing };
  struct Wanted {
    WantlistEntry entry;
    State state = State::taken;
    uint64_t ticket = 0;  // its key in `queued_` or `missing_`
  };

  bool add(WantlistEntry entry);
  void erase(Multihash hash);
  void move_to(Wanted& want, State state);

  std::map<Multihash, Wanted> wants_;
  std::map<uint64_t, Wanted*> queued_, missing_;
  uint64_t last_ticket_ = 0;
};

}  // namespace asterism::content
