// The epochs of the fenced writers (front/service/fence.h) of the partitions that this node leads. Pure.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "engine/base/id.h"
#include "engine/group/entry.h"

namespace asterism::log {

/// Nothing is stored. A leader knows the writes of its own term only, so in each term a writer first confirms that it
/// has no successor. A successor then writes in this term, which the leader sees, or in a later one, behind all entries
/// of this term.
class WriterFences {
 public:
  /// Of one partition. One more empties its table, so that all writers confirm again.
  static constexpr size_t writers_max = 10'000;

  struct Claim {
    std::string writer{};
    uint64_t epoch = 0;
    /// The `round` of the Verdict after which the writer has confirmed its epoch; 0: it has not.
    uint64_t confirmed_round = 0;
  };
  struct Verdict {
    enum class Kind : uint8_t { admitted, unconfirmed, fenced };
    Kind kind{};
    uint64_t round = 0;  // names the partition's present table
  };

  /// `first_round` is random, so that no two nodes or starts share a round.
  explicit WriterFences(uint64_t first_round) : last_round_(first_round >> 1) {}

  /// An admitted write must enter the log in `term`, before all that are admitted later.
  Verdict admit(ShardId partition, group::Term term, const Claim& claim) {
    Table& table = tables_[partition];
    if (table.round == 0 || table.term != term || table.epochs.size() > writers_max)
      table = {.term = term, .round = ++last_round_};
    const auto known = table.epochs.find(claim.writer);
    const bool is_known = known != table.epochs.end();
    if (is_known && claim.epoch < known->second) return {Verdict::Kind::fenced, table.round};
    const bool was_admitted = is_known && claim.epoch == known->second;
    if (!was_admitted && claim.confirmed_round != table.round) return {Verdict::Kind::unconfirmed, table.round};
    table.epochs[claim.writer] = claim.epoch;
    return {Verdict::Kind::admitted, table.round};
  }

  void keep_only(const std::function<bool(ShardId)>& is_led) {
    std::erase_if(tables_, [&](const auto& each) { return !is_led(each.first); });
  }

 private:
  struct Table {
    group::Term term{};
    uint64_t round = 0;
    std::map<std::string, uint64_t> epochs{};  // the highest, by writer
  };

  std::map<ShardId, Table> tables_;
  uint64_t last_round_;
};

}  // namespace asterism::log
