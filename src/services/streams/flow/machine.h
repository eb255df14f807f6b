// The state machine of a flow. It computes nothing: it applies the changes that a leader has computed, if that leader
// started from the latest version. So each step takes effect once. Its commands are proto::Command.
#pragma once

#include "front/groups/group_machine.h"
#include "services/streams/flow/flow.pb.h"

namespace asterism::streams {

/// A command that is refused because the flow has moved on fails with wrong_epoch.
class FlowMachine final : public GroupMachine {
 public:
  /// `changed` is called while an entry is applied, and when the map is another one. It must not read the map.
  FlowMachine(const Context& context, std::function<void()> changed)
      : GroupMachine(context), defects_(context.defects), changed_(std::move(changed)) {}

  const proto::Head& head() const { return head_; }
  const OrderedMap& state() const { return map(); }

 private:
  Result<Bytes> take(BytesView command) override;
  /// A question only creates the group.
  Result<std::optional<Bytes>> answer(BytesView) const override { return Bytes(); }
  Status load() override;

  Status take_command(const proto::Command& command);
  Status check_base(uint64_t version) const;
  Status take_step(const proto::Command::Step& step);
  Status take_stage(const proto::Command::Stage& stage);
  Status apply_part();
  Status take_sent(const proto::Command::Sent& sent);
  Status apply_changes(BytesView list);
  Status drop_staged();

  const Defects& defects_;
  const std::function<void()> changed_;
  proto::Head head_;
};

}  // namespace asterism::streams
