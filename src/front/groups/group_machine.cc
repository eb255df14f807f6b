#include "front/groups/group_machine.h"

#include <bit>

#include "engine/base/work.h"
#include "engine/cluster/defects.h"
#include "front/groups/group_set_format.h"
#include "front/groups/replay.h"
#include "front/groups/split_defects.h"

namespace asterism {

GroupMachine::GroupMachine(const Context& context)
    : context_(context), stored_(context.store, context.id), service_map_(split_, Bytes(group_set::service_prefix)) {
  ASSERT(context.number < context.groups + context.further || context.has_node_groups ||
         context.splits.index_of(context.number));
}

Status GroupMachine::restore(BytesView) {
  TRY_STATUS(split_.load());
  if (split_.is_incomplete()) return {};
  if (!context_.defects.has(defect::forget_timers)) timers_.load();
  TRY_STATUS(outbox_.load());
  changes_.reset(stored_.applied().value);
  changed_.wake_all();
  earlier_timer_.wake_all();
  new_target_.wake_all();
  return load();
}

/// The outcome is a Reply without its index.
Result<Bytes> GroupMachine::apply(const group::Entry& entry) {
  if (entry.bytes().size() > much_memory_bytes) claim_much_memory();
  TRY(const auto parsed, group_set::EntryView::in(entry.bytes()));
  applying_ = {.index = entry.index.value,
               .time = {parsed.other.time_us()},
               .level = group_replay::level_of_entry(parsed.other.level()),
               .is_delivery = parsed.other.has_delivery()};
  Result<Bytes> reply = apply_parsed(parsed);
  if (Status ended = end_entry(); !ended) reply = fail(ended.error());
  if (Status sent = split_.send_changes(); !sent) reply = fail(sent.error());
  if (split_.is_copying()) new_target_.wake_all();
  applying_.reset();
  return reply;
}

Result<Bytes> GroupMachine::apply_parsed(const group_set::EntryView& parsed) {
  if (parsed.batch) return apply_batch(*parsed.batch);
  const group_set::Entry& entry = parsed.other;
  switch (entry.kind_case()) {
    case group_set::Entry::kDelivery:
      return apply_delivery(entry.delivery());
    case group_set::Entry::kReceipt:
      TRY_STATUS(outbox_.remove(entry.receipt().target(), entry.receipt().through()));
      return Bytes();
    case group_set::Entry::kTick:
      TRY_STATUS(run_due_timers());
      return Bytes();
    case group_set::Entry::kSplitTo:
      return apply_split(entry.split_to());
    case group_set::Entry::kBatch:
    case group_set::Entry::KIND_NOT_SET:
      break;
  }
  return fail(ErrorCode::unsupported, "an entry of an unknown kind");
}

Result<Bytes> GroupMachine::apply_batch(const group_set::BatchView& batch) {
  TRY_STATUS(assume_depth(batch.depth));
  // A batch that was applied before the split gets its outcomes again.
  const auto take_or_refuse = [&] {
    if (batch.depth == depth() || context_.defects.has(defect::serve_after_split)) return take_all(batch);
    group_set::Reply refusal;
    refusal.set_has_split(true);
    return refusal.SerializeAsString();
  };
  TRY(auto outcomes, sessions_.apply_once(batch.id, applying_->index, std::ref(take_or_refuse)));
  if (outcomes) return std::move(*outcomes);
  group_set::Reply refusal;
  refusal.set_expired(true);
  return refusal.SerializeAsString();
}

/// Stops where the outcomes have become large. The session sends the other commands again in its next batch.
Bytes GroupMachine::take_all(const group_set::BatchView& batch) {
  Bytes reply;
  size_t bytes = 0;
  for (const BytesView command : batch.commands) {
    Result<Bytes> outcome = take(command);
    if (outcome)
      if (Status fits = group_set::check_size("the command took effect, but its outcome", *outcome); !fits)
        outcome = fail(fits.error());
    const size_t outcome_bytes = outcome ? outcome->size() : outcome.error().message.size();
    bytes += outcome_bytes;
    group_set::append_outcome(reply, outcome);
    const bool is_stopped = !spend_work(1 + work_of_copy(outcome_bytes));
    if (bytes >= group_set::entry_bytes_wanted || applying_->ends_batch || is_stopped) break;
  }
  return reply;
}

Result<Bytes> GroupMachine::apply_delivery(const group_set::Delivery& delivery) {
  const auto take_or_copy = [this](BytesView command) -> Status {
    if (!split_.is_copy(command)) {
      // Only a group that has lost its data gets other commands before its parent's last one.
      if (split_.is_incomplete()) TRY_STATUS(assume_depth(context_.splits.first_depth_of(*split_.index())));
      TRY_STATUS(take(command));
      return {};
    }
    TRY(const bool is_complete, split_.receive(command));
    return is_complete ? begin_own_half(true) : Status();
  };
  const auto take_delivered = [&](BytesView command) {
    if (const Status taken = take_or_copy(command); !taken) log_dropped("a handed-over command", taken.error());
  };
  TRY(const uint64_t received, outbox_.receive(delivery, take_delivered));
  group_set::Reply reply;
  reply.set_received(received);
  return reply.SerializeAsString();
}

Status GroupMachine::run_due_timers() {
  TRY(const auto names, timers_.due(now(), group_set::entry_commands_max));
  size_t bytes = 0;
  for (const Bytes& name : names) {
    TRY(const auto command, timers_.take(name, now()));
    if (!command) continue;  // an earlier timer's command has cancelled or postponed it
    const Result<Bytes> outcome = take(*command);
    if (!outcome && outcome.error().code == ErrorCode::overloaded) {
      TRY_STATUS(set_timer(name, {now().us + timer_retry / 1us}, *command));
    } else if (!outcome) {
      log_dropped("a timer's command", outcome.error());
    }
    bytes += command->size();
    if (bytes >= group_set::entry_bytes_wanted) break;
  }
  return {};
}

Result<Bytes> GroupMachine::apply_split(uint32_t wanted) {
  using Progress = group_set::StoredSplit::Progress;
  if (!split_.index() || wanted == 0 || wanted > group_set::Splits::depth_max)
    return fail(ErrorCode::invalid_argument, "group {} cannot split to the depth {}", number(), wanted);
  TRY_STATUS(assume_depth(wanted - 1));
  group_set::Reply reply;
  if (depth() < wanted) {
    TRY(const Progress progress, split_.copy_some());
    TRY(const bool has_cut, progress == Progress::may_cut ? try_cut() : false);
    reply.set_waits(!has_cut && progress != Progress::copied_some);
  }
  reply.set_has_split(depth() >= wanted);
  return reply.SerializeAsString();
}

Result<bool> GroupMachine::try_cut() {
  cut_obstacle_ = awaits_other_groups() ? "it has commands for a group that does not take them" : split_obstacle();
  if (!cut_obstacle_.empty()) {
    TRY_STATUS(split_.hold_up(now()));
    return false;
  }
  TRY_STATUS(split_.cut());
  TRY_STATUS(begin_own_half(false));
  return true;
}

bool GroupMachine::is_settling(WallTime time) const {
  const std::optional<Duration> held_up = split_.held_up_for(time);
  return held_up && std::has_single_bit(static_cast<uint64_t>(*held_up / 1s) + 2);
}

/// The child's commands to a group could overtake those in its parent's outbox.
bool GroupMachine::awaits_other_groups() const {
  return std::ranges::any_of(outbox_.targets(), [this](uint32_t target) {
    const std::optional<uint32_t> index = context_.splits.index_of(target);
    return !index || *index < context_.splits.roots;
  });
}

/// Nodes learn of a split only when both halves are complete. So a group that knows less has lost its data.
Status GroupMachine::assume_depth(uint32_t known) {
  if (known <= depth() || !split_.index()) return {};
  const bool was_incomplete = split_.is_incomplete();
  TRY_STATUS(split_.set_depth(known));
  return begin_own_half(was_incomplete);
}

Status GroupMachine::begin_own_half(bool is_child) {
  if (is_child) {
    timers_.load();
    earlier_timer_.wake_all();
    TRY_STATUS(load());
  }
  // All queries that wait are asked again, and so learn of the split.
  changes_.reset(applying_->index);
  changed_.wake_all();
  new_target_.wake_all();
  return keep_own_half(is_child);
}

std::optional<uint32_t> GroupMachine::child_with(uint32_t place) const {
  if (!split_.index()) return std::nullopt;
  const group_set::Splits& splits = context_.splits;
  for (uint32_t at = splits.first_depth_of(*split_.index()); at < depth(); ++at)
    if (const uint32_t child = splits.child_of(*split_.index(), at); place % splits.modulus(at + 1) == child)
      return splits.number_of(child);
  return std::nullopt;
}

/// Logs the 1st, 2nd, 4th, 8th … error, so that a command that always fails does not fill the disk.
void GroupMachine::log_dropped(std::string_view command, const Error& error) {
  if (std::has_single_bit(++dropped_errors_))
    context_.log.warning("{} failed in group {} ({} so far): {}", command, number(), dropped_errors_,
                         error.to_string());
}

WallTime GroupMachine::now() const {
  ASSERT(applying_);
  return applying_->time;
}

FeatureLevel GroupMachine::level() const {
  ASSERT(applying_);
  return applying_->level;
}

void GroupMachine::end_batch() {
  ASSERT(applying_);
  applying_->ends_batch = true;
}

void GroupMachine::notify(BytesView subject) {
  ASSERT(applying_);
  changes_.add(applying_->index, xxh3(subject));
  changed_.wake_all();
}

Status GroupMachine::set_timer(BytesView name, WallTime time, BytesView command) {
  ASSERT(applying_);
  if (time < timers_.none_before()) earlier_timer_.wake_all();
  return timers_.set(name, time, command);
}

Status GroupMachine::cancel_timer(BytesView name) {
  ASSERT(applying_);
  return timers_.cancel(name);
}

Status GroupMachine::hand_over(uint32_t target, BytesView command) {
  ASSERT(applying_);
  if (target >= context_.groups && !context_.has_node_groups && !context_.splits.index_of(target))
    return fail(ErrorCode::invalid_argument, "there is no group {}", target);
  if (!outbox_.targets().contains(target)) new_target_.wake_all();
  return outbox_.add(target, command, applying_->is_delivery ? UINT64_MAX : group_set::lane_bytes_max);
}

}  // namespace asterism
