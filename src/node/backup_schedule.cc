#include "node/backup_schedule.h"

#include <algorithm>

#include "engine/base/assert.h"

namespace asterism {

namespace {

/// The first byte of a command, and that of a schedule. These are stored.
constexpr char schedule_is_set = 's', schedule_is_removed = 'r', scheduled_run_begins = 'b', scheduled_run_ends = 'e';
constexpr uint8_t schedule_format = 1;

Duration wall_time_between(WallTime earlier, WallTime later) {
  return std::chrono::microseconds(later.us - earlier.us);
}

void write_wall_time(ByteWriter& out, WallTime time) { out.u64_le(static_cast<uint64_t>(time.us)); }
WallTime read_wall_time(ByteReader& in) { return {static_cast<int64_t>(in.u64_le())}; }

void write_scheduled_run(ByteWriter& out, const ScheduledRun& run) {
  out.u32_le(run.node.value);
  write_wall_time(out, run.begun);
  write_wall_time(out, run.ended);
  out.sized(run.error);
  out.u32_le(run.backup);
  out.varint(run.bytes);
  out.varint(run.copied_bytes);
}

ScheduledRun read_scheduled_run(ByteReader& in) {
  ScheduledRun run;
  run.node = NodeId{in.u32_le()};
  run.begun = read_wall_time(in);
  run.ended = read_wall_time(in);
  run.error = in.sized();
  run.backup = in.u32_le();
  run.bytes = in.varint();
  run.copied_bytes = in.varint();
  return run;
}

Bytes scheduled_run_command(char kind, uint64_t version, const ScheduledRun& run) {
  ASSERT(run.error.size() <= ScheduledRun::error_bytes_max);
  Bytes command(1, kind);
  ByteWriter out(command);
  out.varint(version);
  write_scheduled_run(out, run);
  return command;
}

Status check_schedule(const BackupSchedule& schedule) {
  // Any other text could be taken for an option.
  if (!schedule.folder.starts_with('/') && !schedule.folder.starts_with("s3://"))
    return fail(ErrorCode::invalid_argument, "the folder of a schedule is an absolute path, or s3://BUCKET/PREFIX");
  if (schedule.every_s == 0 || schedule.every_s > BackupSchedule::every_s_max)
    return fail(ErrorCode::invalid_argument, "the interval of a schedule is from 1s to 366d");
  if (std::max(schedule.keep, schedule.keep_daily) > BackupSchedule::keep_max)
    return fail(ErrorCode::invalid_argument, "a schedule keeps {} backups at most", BackupSchedule::keep_max);
  // Others, such as LD_PRELOAD, would have the node's user run any code.
  for (const auto& [name, value] : schedule.variables)
    if (name != backup_key_variable && !name.starts_with("AWS_"))
      return fail(ErrorCode::invalid_argument, "a schedule sets no variables but {} and AWS_…", backup_key_variable);
  return {};
}

}  // namespace

Bytes BackupSchedule::encode() const {
  Bytes bytes;
  ByteWriter out(bytes);
  out.u8(schedule_format);
  out.sized(folder);
  out.u32_le(every_s);
  out.u32_le(keep);
  out.u32_le(keep_daily);
  out.u8(is_new_cluster);
  for (const auto& [name, value] : variables) {
    out.sized(name);
    out.sized(value);
  }
  return bytes;
}

Result<BackupSchedule> BackupSchedule::decode(BytesView bytes) {
  if (bytes.size() > bytes_max) return fail(ErrorCode::too_large, "a schedule has {} KiB at most", bytes_max >> 10);
  ByteReader in(bytes);
  if (in.u8() != schedule_format) in.fail();
  BackupSchedule schedule;
  schedule.folder = in.sized();
  schedule.every_s = in.u32_le();
  schedule.keep = in.u32_le();
  schedule.keep_daily = in.u32_le();
  schedule.is_new_cluster = in.u8() != 0;
  while (!in.at_end()) {
    const std::string name(in.sized());
    schedule.variables[name] = in.sized();
  }
  if (in.failed()) return fail(ErrorCode::corrupt, "a schedule of backups is malformed");
  TRY_STATUS(check_schedule(schedule));
  return schedule;
}

Duration ScheduleState::time_to_next_run(WallTime now) const {
  if (!last) return 0s;
  Duration left = schedule.every() - wall_time_between(last->begun, now);
  if (failures > 0) {
    constexpr uint32_t doublings_max = 16;
    const Duration doubled = first_retry * (1 << std::min(failures - 1, doublings_max));
    left = std::min({doubled, longest_retry, schedule.every()}) - wall_time_between(last->ended, now);
  }
  // The clock was ahead when the last run was recorded: waiting for that time could take years.
  if (left > schedule.every() + leeway) return 0s;
  return std::max<Duration>(left, 0s);
}

Duration ScheduleState::age(WallTime now) const {
  return std::max<Duration>(wall_time_between(succeeded ? succeeded->begun : set_at, now), 0s);
}

NodeId ScheduleState::next_node(const std::vector<NodeId>& fit) const {
  ASSERT(!fit.empty() && std::ranges::is_sorted(fit));
  NodeId least = succeeded ? succeeded->node : NodeId();
  if (failures > 0) least = NodeId{last->node.value + 1};
  const auto found = std::ranges::lower_bound(fit, least);
  return found != fit.end() ? *found : fit.front();
}

Bytes BackupScheduleSection::set(const BackupSchedule& schedule, WallTime now) {
  Bytes command(1, schedule_is_set);
  ByteWriter out(command);
  write_wall_time(out, now);
  out.raw(schedule.encode());
  return command;
}

Bytes BackupScheduleSection::remove() { return {schedule_is_removed}; }

Bytes BackupScheduleSection::begin_run(uint64_t version, const ScheduledRun& run) {
  return scheduled_run_command(scheduled_run_begins, version, run);
}

Bytes BackupScheduleSection::end_run(uint64_t version, const ScheduledRun& run) {
  return scheduled_run_command(scheduled_run_ends, version, run);
}

Result<Bytes> BackupScheduleSection::apply(uint64_t index, BytesView command) {
  ByteReader in(command);
  const auto kind = static_cast<char>(in.u8());
  if (kind != schedule_is_set && !state_) return fail(ErrorCode::not_found, "the cluster has no schedule of backups");
  switch (kind) {
    case schedule_is_set:
      TRY_STATUS(apply_set(in));
      break;
    case schedule_is_removed:
      state_.reset();
      return Bytes();
    case scheduled_run_begins:
    case scheduled_run_ends:
      TRY_STATUS(apply_run(kind == scheduled_run_begins, in));
      break;
    default:
      return fail(ErrorCode::corrupt, "a command about the schedule of backups has an unknown kind");
  }
  state_->version = index;
  return Bytes();
}

Status BackupScheduleSection::apply_set(ByteReader in) {
  ScheduleState next{.set_at = read_wall_time(in)};
  TRY(next.schedule, BackupSchedule::decode(in.rest()));
  if (state_ && state_->schedule.folder == next.schedule.folder) next.succeeded = state_->succeeded;
  state_ = std::move(next);
  return {};
}

Status BackupScheduleSection::apply_run(bool begins, ByteReader in) {
  const uint64_t version = in.varint();
  const ScheduledRun run = read_scheduled_run(in);
  if (in.failed()) return fail(ErrorCode::corrupt, "a command about a scheduled backup is malformed");
  if (version != state_->version || begins == state_->running.has_value())
    return fail(ErrorCode::closed, "the schedule of backups has changed meanwhile");
  if (begins) {
    state_->running = run;
    return {};
  }
  state_->running.reset();
  state_->last = run;
  if (!run.error.empty()) {
    ++state_->failures;
    return {};
  }
  state_->succeeded = run;
  state_->failures = 0;
  state_->schedule.is_new_cluster = false;
  return {};
}

Bytes BackupScheduleSection::snapshot() const {
  Bytes bytes;
  if (!state_) return bytes;
  ByteWriter out(bytes);
  out.sized(state_->schedule.encode());
  out.varint(state_->version);
  write_wall_time(out, state_->set_at);
  out.u32_le(state_->failures);
  for (const std::optional<ScheduledRun>* run : {&state_->running, &state_->last, &state_->succeeded}) {
    out.u8(run->has_value());
    if (*run) write_scheduled_run(out, **run);
  }
  return bytes;
}

Status BackupScheduleSection::restore(BytesView snapshot) {
  state_.reset();
  if (snapshot.empty()) return {};
  ByteReader in(snapshot);
  const Result<BackupSchedule> schedule = BackupSchedule::decode(in.sized());
  ScheduleState state{.schedule = schedule.value_or(BackupSchedule())};
  state.version = in.varint();
  state.set_at = read_wall_time(in);
  state.failures = in.u32_le();
  for (std::optional<ScheduledRun>* run : {&state.running, &state.last, &state.succeeded})
    if (in.u8() != 0) *run = read_scheduled_run(in);
  if (!schedule || in.failed() || !in.at_end())
    return fail(ErrorCode::corrupt, "the snapshot of the schedule of backups is malformed");
  state_ = std::move(state);
  return {};
}

}  // namespace asterism
