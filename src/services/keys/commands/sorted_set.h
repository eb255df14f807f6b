// A sorted set in its tree. Each member has two entries: its score under member_key(), and, behind all those, an empty
// one under the byte s, its score and its name. Pure.
#pragma once

#include "services/keys/commands/members.h"

namespace asterism::keys {

struct Scored {
  Bytes member;
  double score = 0;
};

/// Ranks count members by score, and by name where scores are equal. Errors of all calls: those of Tree.
class SortedSet {
 public:
  /// The key must outlive it.
  explicit SortedSet(Key& key) : tree_(key.members) {}

  /// From the value under member_key().
  static double score_in(BytesView stored);

  uint64_t size() const { return tree_.size() / 2; }
  Result<std::optional<double>> score_of(BytesView member);
  /// `before`: what score_of() has said.
  Status put(BytesView member, double score, std::optional<double> before);
  Status remove(BytesView member, double score);
  /// In the order of the tree, so that it reads each page once.
  Status remove(Ranks range);
  /// The number of members before this place.
  Result<uint64_t> rank_of(double score, BytesView member = {});
  /// The number of members whose scores are not higher.
  Result<uint64_t> rank_behind(double score);
  Result<std::vector<Scored>> gather(Ranks range, Tree::Direction direction = Tree::Direction::forward);

 private:
  Tree& tree_;
};

/// With scores, each member is an array of its own in RESP3.
void write_scored(resp::Reply& reply, const std::vector<Scored>& members, bool with_scores);
/// Replaces the key by these members, which differ, and answers with their number.
Status store_scored(Call& call, BytesView name, const std::vector<Scored>& members);

}  // namespace asterism::keys
