// Lets one side of a stretched cluster continue alone, once an operator has confirmed that the other side is off
// (docs/internals/stretched-clusters.md).
#pragma once

#include "engine/cluster/health.h"

namespace asterism {

struct TakeoverPlan {
  std::string side{}, other{};
  std::vector<NodeId> survivors{};  // the nodes of `side` that answer, and the witness if it does
  std::vector<NodeId> missing{};    // the nodes of `side` that do not answer, and the witness if it does not
  /// Reasons why acknowledged writes may be lost or stay unreachable. Empty if `side` has all writes.
  std::vector<std::string> risks{};
};

/// Used by one core.
class Takeover {
 public:
  /// Registers its RPC handlers. The member must be stopped before this is destroyed.
  explicit Takeover(Member& member);

  /// Plans a takeover by this node's side. Asks all nodes, and changes nothing. `belongs_to_node`: whether a group is
  /// of no use without its node. Errors: invalid_argument saying why the side cannot take over.
  Task<Result<TakeoverPlan>> plan(const Health& names, std::function<bool(const GroupInfo&)> belongs_to_node);
  /// Takes over, and completes when the groups work again. Writes can be lost only if the plan has risks. After an
  /// error, call plan() and carry_out() again. Errors: invalid_argument, timeout, and those of RPC.
  Task<Status> carry_out(TakeoverPlan plan, Instant deadline);

 private:
  struct Roll;
  Bytes answer_roll_call() const;
  Task<Result<Roll>> call_roll();
  Status check_may_take_over(const std::string& side, const Roll& roll) const;
  Status serve_elect(BytesView request);
  Task<Status> elect_metadata_leader(const TakeoverPlan& plan, Instant deadline);
  Task<Status> take_other_side_out(const TakeoverPlan& plan, Instant deadline);
  Task<Status> wait_for_groups(const TakeoverPlan& plan, Instant deadline);

  Member& member_;
};

}  // namespace asterism
