#include "services/keys/redis/backup.h"

#include "engine/group/frozen_map.h"
#include "front/groups/group_set_format.h"

namespace asterism::keys {

namespace {

constexpr Duration growth_limit = 5min;

std::string part_of(uint32_t group) {
  return group == standalone_group ? "redis" : fmt::format("redis_cluster/{}", group);
}

Result<uint32_t> group_named(std::string_view part) {
  for (uint32_t group = 0; group <= slot_groups_max; ++group)
    if (part_of(group) == part) return group;
  return fail(ErrorCode::corrupt, "keys have no part {}", part);
}

/// What a part holds. The value of its head is the group's depth in one byte, unless that is 0.
struct SavedGroup {
  uint32_t number = 0, depth = 0;

  static Result<SavedGroup> of(const BackupRecord& head, const group_set::Splits& splits) {
    TRY(const uint32_t number, group_named(head.item));
    const uint32_t depth = head.value.empty() ? 0 : static_cast<uint8_t>(head.value[0]);
    const std::optional<uint32_t> index = splits.index_of(number);
    if (index ? depth < splits.first_depth_of(*index) || depth > group_set::Splits::depth_max : depth != 0)
      return fail(ErrorCode::corrupt, "the part {} is malformed", head.item);
    return SavedGroup{.number = number, .depth = depth};
  }
  /// With so many groups of slots, none has both slots of this one and others.
  uint32_t groups_needed(const group_set::Splits& splits) const {
    if (depth == 0) return 0;
    const uint32_t index = *splits.index_of(number);
    return 1 + (depth == splits.first_depth_of(index) ? index : splits.child_of(index, depth - 1));
  }
  bool concerns(uint32_t group, const KeyGroups& groups) const {
    if (group == standalone_group || number == standalone_group) return group == number;
    return groups.slots_of(group).overlaps(SlotRange::of(number, depth));
  }
};

}  // namespace

Task<BackupPlan> RedisBackup::plan(Instant deadline) {
  BackupPlan plan;
  plan.epochs[0] = groups_.slot_groups();
  for (const uint32_t group : groups_.set().existing())
    co_await plan_at_leader(context_.member, groups_.set().id(group), part_of(group), "the keys of " + part_of(group),
                            deadline, plan);
  for (BackupPlan::Part& part : plan.parts) part.is_independent = true;
  co_return plan;
}

Task<Status> RedisBackup::save(std::string part, BackupWriter& out) {
  CO_TRY(const uint32_t group, group_named(part));
  CO_TRY(const Head head, co_await groups_.head(group, groups_.deadline()));
  co_await context_.member.local_groups.between_entries(groups_.set().id(group));
  const Machine* replica = groups_.replica(group);
  if (replica == nullptr || replica->head().version < head.version)
    co_return fail(ErrorCode::not_leader, "{} is led elsewhere", part);
  const group::FrozenMap map(context_.member.state(), groups_.set().id(group),
                             *groups_.set().machine(group)->stored_map());
  CO_TRY_STATUS(co_await out.add(part, replica->depth() == 0 ? "" : Bytes(1, static_cast<char>(replica->depth()))));
  co_return co_await save_pairs(map, Bytes(group_set::service_prefix), after_prefix(group_set::service_prefix), out);
}

Task<Status> RedisBackup::check_empty(uint32_t group) {
  if (groups_.info(group) == nullptr) co_return Status();
  CO_TRY(const Head head, co_await groups_.head(group, groups_.deadline()));
  const auto has_keys = [](const Head::Database& each) { return each.keys > 0; };
  if (std::ranges::none_of(std::span(head.databases).first(databases), has_keys)) co_return Status();
  co_return exists_already("a key of " + part_of(group));
}

Task<Status> RedisBackup::check(RestoreOrder order, BackupReader& heads) {
  CO_TRY(const std::optional<BackupRecord> head, co_await heads.next_head());
  if (!head || order.replace) co_return Status();
  CO_TRY(const SavedGroup saved, SavedGroup::of(*head, groups_.set().splits()));
  for (uint32_t group = 0; group <= groups_.slot_groups(); ++group)
    if (saved.concerns(group, groups_)) CO_TRY_STATUS(co_await check_empty(group));
  co_return Status();
}

Task<Status> RedisBackup::restore(RestoreOrder order, BackupReader& in) {
  CO_TRY(const std::optional<BackupRecord> head, co_await in.next_head());
  if (!head) co_return Status();
  CO_TRY(const SavedGroup saved, SavedGroup::of(*head, groups_.set().splits()));
  const uint32_t groups_needed = saved.groups_needed(groups_.set().splits());
  CO_TRY_STATUS(co_await groups_.set().grow_to(groups_needed, context_.executor.now() + growth_limit));
  const uint64_t token = context_.random.next() | 1;
  std::vector<uint32_t> targets;
  // A group does not split once it is being restored, and one that is added before that comes last.
  for (uint32_t group = 0; group <= groups_.slot_groups(); ++group) {
    if (!saved.concerns(group, groups_)) continue;
    if (!order.replace) CO_TRY_STATUS(co_await check_empty(group));
    CO_TRY_STATUS(co_await clear(group, token));
    targets.push_back(group);
  }
  co_return co_await fill(std::move(targets), token, in);
}

Task<Status> RedisBackup::clear(uint32_t group, uint64_t token) {
  proto::Entry entry;
  proto::Restore& restore = *entry.mutable_restore();
  restore.set_token(token);
  restore.set_step(proto::Restore::BEGIN);
  CO_TRY_STATUS(co_await groups_.propose(group, entry));
  restore.set_step(proto::Restore::CLEAR);
  do {
    CO_TRY(*restore.mutable_from(), co_await groups_.propose(group, entry));
  } while (!restore.from().empty());
  co_return Status();
}

/// Each group gets the whole part, and keeps its own slots.
Task<Status> RedisBackup::fill(std::vector<uint32_t> targets, uint64_t token, BackupReader& in) {
  proto::Entry entry;
  proto::Restore& restore = *entry.mutable_restore();
  restore.set_token(token);
  const auto step = [&](proto::Restore::Step kind) -> Task<Status> {
    restore.set_step(kind);
    for (const uint32_t group : targets) CO_TRY_STATUS(co_await groups_.propose(group, entry));
    co_return Status();
  };
  while (true) {
    restore.clear_pairs();
    CO_TRY(auto pairs, co_await read_pairs(in));
    if (pairs.empty()) break;
    for (auto& [key, value] : pairs) {
      if (!key.starts_with(group_set::service_prefix)) co_return fail(ErrorCode::corrupt, "a saved key is malformed");
      proto::Pair& pair = *restore.add_pairs();
      pair.set_key(key.substr(group_set::service_prefix.size()));
      pair.set_value(std::move(value));
    }
    CO_TRY_STATUS(co_await step(proto::Restore::PUT));
  }
  CO_TRY_STATUS(co_await step(proto::Restore::END));
  co_return Status();
}

}  // namespace asterism::keys
