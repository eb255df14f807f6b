#include "services/databases/changes/change_driver.h"

#include "engine/runtime/timeout.h"
#include "services/databases/changes/database_mover.h"
#include "services/databases/changes/instance_copy.h"
#include "services/databases/server/own_disk.h"
#include "services/databases/shards/cluster/shard_setup.h"
#include "services/databases/sql_files.h"

namespace asterism::databases {

static constexpr Duration drive_pause = 50ms, urge_pause = 200ms, urge_limit = 2s, group_call_limit = 30s;
/// A step of a move fails when its instance has had no primary for so long, since logins wait meanwhile.
static constexpr Duration primary_absence_max = 60s;

ChangeDriver::ChangeDriver(const ServiceContext& context, Groups& groups, Overseer& overseer)
    : context_(context), groups_(groups), overseer_(overseer), tasks_(context.executor) {
  if (context.programs != nullptr) tasks_.spawn(keep_driving());
}

Task<void> ChangeDriver::keep_driving() {
  while (true) {
    const Groups::DirectoryView directory = groups_.local_directory();
    if (!directory || !directory->has_change()) {
      co_await groups_.directory_changed.wait();
      continue;
    }
    const Change& change = directory->change();
    const auto is_current = [&] {
      const Groups::DirectoryView latest = groups_.local_directory();
      const bool is_same = latest && latest->change().id() == change.id() && latest->change().step() == change.step();
      return is_same && groups_.leads_directory();
    };
    // After an error the step begins again.
    if (is_current()) (void)co_await with_timeout_unless(drive_pause, is_current, Instant::never(), drive_step(change));
    co_await sleep_for(drive_pause);
  }
}

Task<Status> ChangeDriver::drive_step(Change change) {
  if (const std::optional<uint32_t> acting = acting_instance(change)) {
    const Status urged = co_await urge_primary(change, groups_.instance(*acting));
    co_return co_await attempt_step(groups_, change, [&](const Directory&) { return finished(Status(urged)); });
  }
  if (change.step() == Change::CONVERT)
    co_return co_await attempt_step(groups_, change, [&](const Directory& directory) {
      return shards::convert_to_shard(context_, groups_, overseer_, directory);
    });
  // Before the attempt begins, so that these epochs refuse a former leader's commands once a later attempt has acted.
  std::map<uint32_t, uint64_t> epochs;
  for (const uint32_t number : targets_of(change)) {
    CO_TRY(const Instance target, co_await groups_.instance(number).fetch(group_call_limit));
    epochs[number] = target.epoch();
  }
  co_return co_await attempt_step(groups_, change, [&](Directory directory) -> Task<Status> {
    for (const auto& [number, epoch] : epochs)
      CO_TRY_STATUS(co_await change_instance(groups_.instance(number), epoch, change));
    if (change.step() == Change::OPEN && change.splits())
      co_return co_await shards::set_up_joining_shard(context_, groups_, overseer_, directory);
    if (change.step() != Change::OPEN || change.shards().empty()) co_return Status();
    co_return co_await shards::set_up_shards(context_, groups_, overseer_, shards_of(directory, change.name()),
                                             change.owner());
  });
}

/// The target stores its half as pages, in its WAL, and in its group. A refusal of writes would outlast the attempt.
static Task<Status> check_room_for_half(Member& member, InstanceGroup& target, InstanceGroup& source, Change change) {
  constexpr uint64_t empty_instance_bytes = 64 << 20;
  const std::string text = fmt::format("SELECT pg_database_size({})", in_quotes(change.name(), '\''));
  CO_TRY(const Bytes size, co_await ask_primary(member, source, text, primary_absence_max));
  const uint64_t bytes = empty_instance_bytes + 2 * parse_unsigned(size).value_or(0);
  for (const DiskSpace& disk : co_await ask_disks(member, target.replicas(), target.number))
    if (disk.after(bytes).is(Fullness::tight))
      co_return fail(ErrorCode::no_space, "the disk of {} needs {} MiB free for the new shard",
                     member.cluster.name_of(disk.node), (bytes + disk.limit_of(Fullness::tight)) >> 20);
  co_return Status();
}

Task<Status> ChangeDriver::change_instance(InstanceGroup& group, uint64_t epoch, const Change& change) {
  if (change.step() == Change::OPEN) co_return co_await open(group, change);
  Command command;
  command.set_drop(true);
  CO_TRY(const Instance dropped, co_await group.propose(epoch, command, group_call_limit));
  if (change.step() == Change::REMOVE) co_return Status();
  if (change.splits())
    CO_TRY_STATUS(co_await check_room_for_half(context_.member, group, groups_.instance(change.source()), change));
  CO_TRY_STATUS(co_await create(group, dropped.epoch(), change));
  if (change.shards().empty() && !change.splits()) co_return Status();
  *command.mutable_configure() = shards::shard_settings(change.name());
  if (change.splits()) {
    CO_TRY(const Instance source, co_await groups_.instance(change.source()).fetch(group_call_limit));
    *command.mutable_configure()->mutable_settings() = source.settings();
  }
  CO_TRY_STATUS(co_await group.propose(any_epoch, command, group_call_limit));
  // One at a time, so that the start of many servers does not overload the nodes.
  co_return co_await open(group, change);
}

/// Ends only with an error.
Task<Status> ChangeDriver::urge_primary(const Change& change, InstanceGroup& group) {
  Instant answered_at = context_.executor.now();
  while (context_.executor.now() - answered_at < primary_absence_max) {
    const Result<NodeId> primary = co_await group.find_primary(urge_limit);
    const Instant deadline = context_.executor.now() + urge_limit;
    if (primary && co_await context_.member.rpc.call(*primary, method::do_step, change.SerializeAsString(), deadline))
      answered_at = context_.executor.now();
    co_await sleep_for(urge_pause);
  }
  co_return fail(ErrorCode::unavailable, "an instance has had no primary for {} s", primary_absence_max / 1s);
}

/// Nothing slows or stops the copy, and the disks may be those of an instance that is in use.
static Task<Status> check_room_for_copy(Member& member, InstanceGroup& target, const Instance& source) {
  const proto::Base& base = source.bases(0);
  // The WAL is stored by the group, and as pages.
  const uint64_t bytes = base.bytes() + base.data_bytes() + 2 * (source.wal_end() - source.wal_start());
  for (const DiskSpace& disk : co_await ask_disks(member, target.replicas(), target.number))
    if (disk.after(bytes).is(Fullness::nearly_full))
      co_return fail(ErrorCode::no_space, "the disk of {} needs {} MiB free for the copy, with the reserve",
                     member.cluster.name_of(disk.node), (bytes + disk.reserve_bytes) >> 20);
  co_return Status();
}

Task<Status> ChangeDriver::create(InstanceGroup& group, uint64_t epoch, const Change& change) {
  const auto take = [&](Command command) -> Task<Status> {
    CO_TRY(const Instance instance, co_await group.propose(epoch, std::move(command), group_call_limit));
    epoch = instance.epoch();
    co_return Status();
  };
  Command first;
  if (!change.has_as_of_us()) {
    first.set_create(change.major_version());
    co_return co_await take(first);
  }
  const auto ask = [&](proto::Question question) {
    return groups_.instance(change.source()).ask(std::move(question), group_call_limit);
  };
  proto::Question question;
  question.set_as_of_us(change.as_of_us());
  CO_TRY(const Bytes answer, co_await ask(question));
  CO_TRY(Instance source, parse_message<Instance>(answer));
  source.mutable_origin()->set_restore_id(change.id());
  CO_TRY_STATUS(co_await check_room_for_copy(context_.member, group, source));
  first.set_begin_restore(true);
  CO_TRY_STATUS(co_await take(first));
  co_return co_await copy_instance(source, ask, take);
}

/// It has no time limit, since the start of a restored instance takes as long as its data needs.
Task<Status> ChangeDriver::open(InstanceGroup& group, const Change& change) {
  const auto is_primary = [](const auto& server) { return server.second && server.second->role() == Report::PRIMARY; };
  while (true) {
    const Survey found = (co_await overseer_.survey(group, urge_limit)).value_or(Survey());
    if (std::ranges::any_of(found.servers, is_primary)) break;
    const std::string trouble = found.trouble_of_all_but({});
    if (!trouble.empty()) co_return fail(ErrorCode::invalid_argument, "{}", trouble);
    co_await sleep_for(drive_pause);
  }
  if (!change.has_as_of_us()) co_return Status();
  const std::string text = fmt::format(sql::rename_restored, change.id(), change.name());
  CO_TRY_STATUS(co_await ask_primary(context_.member, group, text, group_call_limit));
  co_return Status();
}

std::string change_words(const Directory& directory, const Change& change) {
  const std::string source = name_of_instance(directory, change.source());
  if (change.splits())
    return fmt::format("splitting {} of {}, half to {}", source, change.name(),
                       name_of_instance(directory, change.target()));
  if (change.step() == Change::CONVERT) return fmt::format("making {} its own first shard", change.name());
  if (acting_instance(change))
    return fmt::format("moving {} from {} to {}", change.name(), source, name_of_instance(directory, change.target()));
  if (!change.shards().empty())
    return fmt::format("{} the shards of {}", change.step() == Change::REMOVE ? "dropping" : "creating", change.name());
  if (change.step() == Change::REMOVE) return "dropping the instance " + change.name();
  return fmt::format("creating the instance {}{}", change.name(), change.has_as_of_us() ? " from " + source : "");
}

std::string_view step_words(const Change& change) {
  if (!change.shards().empty() && change.step() != Change::REMOVE)
    return change.step() == Change::CREATE ? "their servers start" : "their primaries are spread over the nodes";
  switch (change.step()) {
    case Change::CREATE:
      return change.has_as_of_us() ? "the base backup and the WAL are copied" : "its group is created";
    case Change::OPEN:
      return "its servers start";
    case Change::REMOVE:
      return "its data is deleted";
    case Change::PAUSE:
      return "its sessions end";
    case Change::COPY:
      return "it is copied, and logins to it wait";
    case Change::FOLLOW:
      return "it is copied, and its sessions go on";
    case Change::CATCH_UP:
      return "the copy catches up, and logins to it wait";
    case Change::UNPUBLISH:
      return "its publication and slot are dropped";
    case Change::CLEAN:
      return "the old copy is dropped";
    case Change::SPLIT:
      return "the half is copied, and sessions go on";
    case Change::SETTLE:
      return change.error().empty() ? "the new shard serves, and the old one deletes the moved rows"
                                    : "after an error it is undone, or completed if its cut has committed";
    case Change::CONVERT:
      return "its sessions end, and logins wait";
    case Change::UNDO:
      return "the unfinished copy is dropped";
    default:
      return "it has ended";
  }
}

}  // namespace asterism::databases
