#include "services/streams/flow/machine.h"

#include "front/groups/group_set_format.h"
#include "services/streams/defects.h"
#include "services/streams/flow/layout.h"
#include "services/streams/flow/pair_list.h"

namespace asterism::streams {

static std::unexpected<Error> has_moved_on() { return fail(ErrorCode::wrong_epoch, "the flow has moved on"); }

Status FlowMachine::load() {
  head_.Clear();
  TRY_STATUS(group_set::read_record(map(), layout::head(), head_));
  changed_();
  return {};
}

Result<Bytes> FlowMachine::take(BytesView bytes) {
  proto::Command command;
  TRY_STATUS(parse_into(bytes, command));
  TRY_STATUS(take_command(command));
  TRY_STATUS(map().write(layout::head(), head_.SerializeAsString()));
  changed_();
  return Bytes();
}

Status FlowMachine::take_command(const proto::Command& command) {
  switch (command.kind_case()) {
    case proto::Command::kStep:
      return take_step(command.step());
    case proto::Command::kStage:
      return take_stage(command.stage());
    case proto::Command::kApplyPart:
      return apply_part();
    case proto::Command::kSent:
      return take_sent(command.sent());
    case proto::Command::kRestore:
      TRY_STATUS(apply_changes(command.restore()));
      head_.set_version(head_.version() + 1);
      return {};
    case proto::Command::KIND_NOT_SET:
      break;
  }
  return fail(ErrorCode::unsupported, "a command of an unknown kind");
}

Status FlowMachine::check_base(uint64_t version) const {
  const bool is_latest = version == head_.version() || defects_.has(defect::apply_stale_step);
  if (!is_latest || head_.is_applying()) return has_moved_on();
  return {};
}

Status FlowMachine::apply_changes(BytesView list) {
  TRY(auto changes, read_pair_list(list));
  for (OrderedMap::Change& change : changes) TRY_STATUS(map().write(change.key, std::move(change.value)));
  return {};
}

Status FlowMachine::drop_staged() {
  for (uint32_t part = 0; part < head_.staged_parts(); ++part)
    TRY_STATUS(map().write(layout::part(part), std::nullopt));
  head_.set_staged_parts(0);
  return {};
}

Status FlowMachine::take_step(const proto::Command::Step& step) {
  TRY_STATUS(check_base(step.base_version()));
  if (step.parts() == 0) {
    TRY_STATUS(apply_changes(step.changes()));
    TRY_STATUS(drop_staged());
  } else if (step.attempt() == head_.attempt() && step.parts() == head_.staged_parts()) {
    head_.set_is_applying(true);
    head_.set_applied_parts(0);
  } else {
    return has_moved_on();
  }
  head_.set_version(head_.version() + 1);
  head_.set_catalog_version(step.catalog_version());
  return {};
}

Status FlowMachine::take_stage(const proto::Command::Stage& stage) {
  TRY_STATUS(check_base(stage.base_version()));
  if (stage.part() == 0) {
    TRY_STATUS(drop_staged());
    head_.set_attempt(stage.attempt());
  }
  if (stage.attempt() != head_.attempt() || stage.part() != head_.staged_parts()) return has_moved_on();
  head_.set_staged_parts(stage.part() + 1);
  return map().write(layout::part(stage.part()), stage.changes());
}

Status FlowMachine::apply_part() {
  if (!head_.is_applying()) return {};  // another leader has applied the last one
  const Bytes key = layout::part(head_.applied_parts());
  TRY(const std::optional<Bytes> changes, map().get(key));
  if (!changes) return fail(ErrorCode::corrupt, "part {} of a step is missing", head_.applied_parts());
  TRY_STATUS(apply_changes(*changes));
  head_.set_applied_parts(head_.applied_parts() + 1);
  if (head_.applied_parts() == head_.staged_parts()) {
    head_.set_is_applying(false);
    head_.set_staged_parts(0);
  }
  return map().write(key, std::nullopt);
}

Status FlowMachine::take_sent(const proto::Command::Sent& sent) {
  proto::SinkState before;
  TRY(const bool exists, group_set::read_record(map(), layout::sink(sent.store()), before));
  if (!exists || before.revision() + 1 != sent.state().revision()) return has_moved_on();
  for (uint64_t entry = before.next_entry(); entry < sent.state().next_entry(); ++entry)
    TRY_STATUS(map().write(layout::outgoing(sent.store(), entry), std::nullopt));
  return map().write(layout::sink(sent.store()), sent.state().SerializeAsString());
}

}  // namespace asterism::streams
