// Which of a node's sessions may use which shards, while a split holds one. Pure.
// See docs/internals/database-shards.md#holds.
#pragma once

#include <algorithm>
#include <bitset>
#include <set>

#include "engine/base/time.h"
#include "services/databases/state/directory.h"

namespace asterism::databases::shards {

using ShardSet = std::bitset<shards_max>;

class ShardGate {
 public:
  /// A split's hold does not wait for a transaction that is older than this.
  static constexpr Duration long_transaction = 1s;

  /// The shards to which a session's transaction has been routed.
  struct Use {
    ShardSet shards{};
    Instant since{};
  };

  bool admits(const Use& use, ShardSet wanted) const {
    if (wanted.none()) return true;
    return !(is_draining_ && use.shards.none()) && (wanted & ~use.shards & closed_).none();
  }
  /// `use` must stay at its address until leave().
  void enter(Use& use, ShardSet wanted, Instant now) {
    if (use.shards.none() && wanted.any()) {
      use.since = now;
      uses_.insert(&use);
    }
    use.shards |= wanted;
  }
  void leave(Use& use) {
    uses_.erase(&use);
    use.shards.reset();
  }

  void drain() { is_draining_ = true; }
  void close(size_t shard) {
    is_draining_ = false;
    closed_.set(shard);
  }
  void open() {
    is_draining_ = false;
    closed_.reset();
  }
  bool is_held() const { return is_draining_ || closed_.any(); }

  bool has_short_transaction(Instant now) const {
    return std::ranges::any_of(uses_, [&](const Use* use) { return now - use->since < long_transaction; });
  }
  /// Whether the shard is in use by a transaction that began no later than `begun_by`.
  bool is_used(size_t shard, Instant begun_by = Instant::never()) const {
    return std::ranges::any_of(uses_, [&](const Use* use) { return use->shards[shard] && use->since <= begun_by; });
  }

 private:
  std::set<const Use*> uses_;
  bool is_draining_ = false;
  ShardSet closed_;
};

}  // namespace asterism::databases::shards
