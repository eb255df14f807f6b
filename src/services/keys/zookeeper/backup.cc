#include "services/keys/zookeeper/backup.h"

#include "engine/group/frozen_map.h"
#include "engine/runtime/timeout.h"
#include "front/groups/group_set_format.h"
#include "services/keys/zookeeper/limits.h"
#include "services/keys/zookeeper/path.h"

namespace asterism::keys::zookeeper {

namespace {

constexpr std::string_view znodes_item = "znodes";
constexpr std::string_view znodes_in_words = "the tree of znodes";
constexpr Duration znode_backup_step_limit = 30s;
constexpr size_t restore_bytes_wanted = 1 << 20;

}  // namespace

Instant ZnodeBackup::step_deadline() const { return server_.context.executor.now() + znode_backup_step_limit; }

Task<BackupPlan> ZnodeBackup::plan(Instant deadline) {
  BackupPlan plan;
  co_await plan_at_leader(server_.context.member, server_.group.id(), std::string(Group::name),
                          std::string(znodes_in_words), deadline, plan);
  co_return plan;
}

Task<Status> ZnodeBackup::save(std::string, BackupWriter& out) {
  Member& member = server_.context.member;
  const Group& group = server_.group;
  if (group.is_leader())
    CO_TRY_STATUS(co_await with_deadline(step_deadline(), member.local_groups.read_barrier(group.id())));
  co_await member.local_groups.between_entries(group.id());
  if (!group.is_leader()) co_return fail(ErrorCode::not_leader, "the group of the znodes is led elsewhere");
  group::FrozenMap frozen(member.state(), group.id(), *group.machine()->stored_map());
  const PrefixedMap map(frozen, Bytes(group_set::service_prefix));
  CO_TRY_STATUS(co_await out.add(znodes_item, ""));
  for (key::Range range = key::all_znodes(); !range.from.empty();) {
    CO_TRY(ZnodePage page, read_page(map, range, sweep_znodes_max));
    for (proto::WholeZnode& each : page.znodes) {
      if (each.znode().owner() != 0) continue;  // it ends with its session
      CO_TRY(*each.mutable_data(), read_data(map, each.path()));
      CO_TRY_STATUS(frozen.status());
      CO_TRY_STATUS(co_await out.add({}, each.SerializeAsString()));
    }
    range.from = std::move(page.rest);
  }
  co_return frozen.status();
}

Task<Result<bool>> ZnodeBackup::is_empty() {
  CO_TRY(const bool exists, co_await server_.group.exists(step_deadline()));
  if (!exists) co_return true;
  CO_TRY(const proto::Answer answer, co_await server_.group.ask({}, step_deadline()));
  co_return answer.head().znodes() <= std::size(built_in_paths);
}

Task<Status> ZnodeBackup::check(RestoreOrder, BackupReader& heads) {
  CO_TRY(const std::optional<BackupRecord> head, co_await heads.next_head());
  if (!head) co_return Status();  // the operator has chosen other items
  CO_TRY(const bool empty, co_await is_empty());
  co_return empty ? Status() : exists_already(znodes_in_words);
}

Task<Status> ZnodeBackup::restore(RestoreOrder order, BackupReader& in) {
  CO_TRY(const std::optional<BackupRecord> head, co_await in.next_head());
  if (!head) co_return Status();  // the operator has chosen other items
  if (head->item != znodes_item) co_return fail(ErrorCode::corrupt, "an unknown item {} among the znodes", head->item);
  CO_TRY(const bool empty, co_await is_empty());
  if (!empty && !order.replace) co_return exists_already(znodes_in_words);
  if (!empty) CO_TRY_STATUS(co_await delete_all());
  if (order.put_to_rest) CO_TRY_STATUS(co_await order.put_to_rest(std::string(znodes_item)));
  CO_TRY_STATUS(co_await put_all(in));
  co_return order.put_to_rest ? Status() : co_await sweep(false);
}

/// Sets the timers of containers and TTL znodes.
Task<Status> ZnodeBackup::wake(std::string, RestoreEnd) { return sweep(false); }

Task<Status> ZnodeBackup::sweep(bool deletes_leaves) {
  proto::Command command;
  command.mutable_sweep()->set_deletes_leaves(deletes_leaves);
  do {
    CO_TRY(const proto::Outcome outcome, co_await server_.group.propose(command, step_deadline()));
    command.mutable_sweep()->set_from(outcome.rest());
  } while (!command.sweep().from().empty());
  co_return Status();
}

/// Each sweep deletes one level at least, so that the tree is whole after every command.
Task<Status> ZnodeBackup::delete_all() {
  constexpr size_t depth_max = path_bytes_max / 2;
  for (size_t level = 0; level < depth_max; ++level) {
    CO_TRY_STATUS(co_await sweep(true));
    CO_TRY(const bool empty, co_await is_empty());
    if (empty) co_return Status();
  }
  co_return fail(ErrorCode::already_exists, "clients keep creating znodes: stop them, and restore again");
}

Task<Status> ZnodeBackup::put_all(BackupReader& in) {
  while (true) {
    proto::Command command;
    proto::Command::Restore& batch = *command.mutable_restore();
    for (size_t bytes = 0; bytes < restore_bytes_wanted && std::cmp_less(batch.znodes_size(), sweep_znodes_max);) {
      CO_TRY(const std::optional<Bytes> content, co_await in.next_content());
      if (!content) break;
      CO_TRY(*batch.add_znodes(), parsed<proto::WholeZnode>(*content));
      bytes += content->size();
    }
    if (batch.znodes().empty()) co_return Status();
    CO_TRY_STATUS(co_await server_.group.propose(command, step_deadline()));
  }
}

}  // namespace asterism::keys::zookeeper
