#include "services/databases/service/instance_backup.h"

#include "engine/group/frozen_map.h"
#include "engine/storage/prefixed_map.h"
#include "front/groups/group_set_format.h"

namespace asterism::databases {

static constexpr Duration restore_step_limit = 30s;

static Task<Status> save_instance(const OrderedMap& map, const Instance& instance, BackupWriter& out) {
  const proto::Base& base = *instance.bases().rbegin();
  Command command;
  *command.mutable_begin()->mutable_origin() = instance.origin();
  *command.mutable_begin()->mutable_switches() = instance.switches();
  command.mutable_begin()->set_position(base.start());
  CO_TRY_STATUS(co_await out.add(instance_name, command.SerializeAsString()));
  command.set_begin_base(true);
  CO_TRY_STATUS(co_await out.add({}, command.SerializeAsString()));
  for (uint64_t number = 0; number < base.pieces(); ++number) {
    CO_TRY(*command.mutable_base_piece(), read_piece(map, base, number));
    CO_TRY_STATUS(co_await out.add({}, command.SerializeAsString()));
  }
  for (uint64_t position = base.start(); position < instance.wal_end(); position += command.append().wal().size()) {
    command.mutable_append()->set_position(position);
    CO_TRY(*command.mutable_append()->mutable_wal(), read_wal(map, instance, position, piece_bytes));
    CO_TRY_STATUS(co_await out.add({}, command.SerializeAsString()));
  }
  *command.mutable_end_base() = base;
  co_return co_await out.add({}, command.SerializeAsString());
}

Task<BackupPlan> InstanceBackup::plan(Instant deadline) {
  BackupPlan plan;
  co_await plan_at_leader(member_, group_.id(), instance_name, "PostgreSQL's databases", deadline, plan);
  co_return plan;
}

Task<Status> InstanceBackup::save(std::string, BackupWriter& out) {
  CO_TRY_STATUS(co_await member_.local_groups.read_barrier(group_.id()));
  co_await member_.local_groups.between_entries(group_.id());
  group::StoredMap* stored = member_.local_groups.stored_map(group_.id());
  if (stored == nullptr) co_return fail(ErrorCode::unavailable, "the group has moved");
  group::FrozenMap frozen(member_.state(), group_.id(), *stored);
  const PrefixedMap map(frozen, Bytes(group_set::service_prefix));
  CO_TRY(const Instance instance, read_instance(map));
  if (instance.is_restoring()) out.lacks("PostgreSQL's databases, whose restore has not ended");
  if (!instance.bases().empty()) CO_TRY_STATUS(co_await save_instance(map, instance, out));
  co_return frozen.status();
}

Task<Result<Instance>> InstanceBackup::fetch_target(bool may_have_data) {
  CO_TRY(Instance instance, co_await group_.fetch(restore_step_limit));
  if (!may_have_data && !instance.bases().empty()) co_return exists_already("the instance of PostgreSQL");
  co_return instance;
}

Task<Status> InstanceBackup::check(RestoreOrder, BackupReader& heads) {
  CO_TRY(const std::optional<BackupRecord> head, co_await heads.next_head());
  if (head && group_.id()) CO_TRY_STATUS(co_await fetch_target(false));
  co_return Status();
}

Task<Result<Instance>> InstanceBackup::begin_restore(bool replace) {
  Command command;
  command.set_begin_restore(true);
  while (true) {
    CO_TRY(const Instance target, co_await fetch_target(replace));
    Result<Instance> begun = co_await group_.propose(target.epoch(), command, restore_step_limit);
    // A node may have claimed the group meanwhile.
    if (begun || begun.error().code != ErrorCode::wrong_epoch) co_return begun;
  }
}

Task<Status> InstanceBackup::restore(RestoreOrder order, BackupReader& in) {
  CO_TRY(const std::optional<BackupRecord> head, co_await in.next_head());
  if (!head) co_return Status();
  if (head->item != instance_name)
    co_return fail(ErrorCode::unsupported, "this release has no instance {}", head->item);
  CO_TRY(Instance instance, co_await begin_restore(order.replace));
  for (std::optional<Bytes> record = head->value; record;) {
    Command command;
    if (!command.ParseFromString(*record)) co_return fail(ErrorCode::corrupt, "a record of the databases is malformed");
    CO_TRY(instance, co_await group_.propose(instance.epoch(), std::move(command), restore_step_limit));
    CO_TRY(record, co_await in.next_content());
  }
  if (instance.is_restoring()) co_return fail(ErrorCode::corrupt, "the backup of the databases is cut short");
  co_return Status();
}

}  // namespace asterism::databases
