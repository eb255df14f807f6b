// Makes a working cluster of the minority that a disaster has left (docs/internals/rescue.md).
#pragma once

#include "engine/cluster/rescue_plan.h"

namespace asterism {

/// Section "rescue": all nodes that rescues have given up, and the latest plan. Used by one core.
class Rescue final : public MetadataSection {
 public:
  static constexpr const char* section_name = "rescue";

  /// Registers its section and its RPC handlers. The member must be stopped before this is destroyed.
  explicit Rescue(Member& member);
  /// Shuns the nodes that marks on the disk name. Call it before the member listens. Errors: io.
  Task<Status> shun_marked();

  /// Asks all nodes who is left, and changes nothing. It returns the plan of the latest rescue while that one is in
  /// flight, and afterwards as long as exactly its survivors are members and up. Errors: those of plan_rescue();
  /// invalid_argument where a survivor still reaches a node that does not answer here; unsupported where a survivor
  /// cannot take part.
  Task<Result<RescuePlan>> plan(NameOfScope name_of);
  /// Whether the nodes that the plan gives up are no members any more.
  bool has_ended(const RescuePlan& plan) const;
  /// How many nodes all rescues of the cluster have given up.
  size_t given_up() const { return given_up_.size(); }
  /// Completes when the change of members has begun, which then goes on by itself. After an error, plan and carry out
  /// again. Errors: timeout, and those of RPC.
  Task<Status> carry_out(RescuePlan plan, Instant deadline);

  Result<Bytes> apply(uint64_t index, BytesView command) override;
  Bytes snapshot() const override;
  Status restore(BytesView snapshot) override;

 private:
  struct Roll;
  Bytes answer_roll_call() const;
  Task<Result<Roll>> call_roll();
  Task<Result<RescueFacts>> find_facts();
  Task<Result<Bytes>> serve_shun(RpcRequest request);
  Task<Status> shun_everywhere(const RescuePlan& plan, Instant deadline);
  Task<Status> elect_and_expel(const RescuePlan& plan, Instant deadline);
  bool is_in_flight(const RescuePlan& plan) const;
  void shun(const std::set<NodeId>& nodes);

  Member& member_;
  std::set<NodeId> given_up_;
  RescuePlan latest_;  // empty before the first rescue
};

}  // namespace asterism
