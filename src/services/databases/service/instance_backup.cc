#include "services/databases/service/instance_backup.h"

#include "engine/base/hash.h"
#include "engine/group/frozen_map.h"
#include "engine/runtime/timeout.h"
#include "engine/storage/prefixed_map.h"
#include "front/groups/group_set_format.h"
#include "services/databases/changes/instance_copy.h"
#include "services/databases/server/subscription_keeper.h"
#include "services/databases/server/witness.h"
#include "services/databases/shards/cluster/common_cut.h"
#include "services/databases/state/gate.h"

namespace asterism::databases {

static constexpr Duration restore_step_limit = 30s;

static Task<Result<Instance>> fetch_target(InstanceGroup& group, std::string name, bool may_have_data) {
  CO_TRY(Instance instance, co_await group.fetch(restore_step_limit));
  if (!may_have_data && !instance.bases().empty()) co_return exists_already("PostgreSQL's instance " + name);
  co_return instance;
}

static Task<Result<Instance>> begin_restore(InstanceGroup& group, std::string name, bool replace) {
  Command command;
  command.set_begin_restore(true);
  while (true) {
    CO_TRY(const Instance target, co_await fetch_target(group, name, replace));
    Result<Instance> begun = co_await group.propose(target.epoch(), command, restore_step_limit);
    // A node may have claimed the group meanwhile.
    if (begun || begun.error().code != ErrorCode::wrong_epoch) co_return begun;
  }
}

/// Servers that have just started may still be checking the base backup.
static Task<std::map<NodeId, Testimony>> await_testimonies(Member& member, InstanceGroup& group) {
  constexpr Duration limit = 10s, pause = 200ms;
  const Instant deadline = member.ports.executor.now() + limit;
  const auto is_checking = [](const auto& each) { return each.second.verdict() == Testimony::CHECKING; };
  for (;; co_await sleep_for(pause)) {
    std::map<NodeId, Testimony> testimonies = co_await hear_servers(member, group);
    if (std::ranges::none_of(testimonies, is_checking) || member.ports.executor.now() >= deadline)
      co_return testimonies;
  }
}

Task<BackupPlan> InstanceBackup::plan(Instant deadline) {
  BackupPlan plan;
  if (!groups_.is_used()) co_return plan;
  const auto directory = co_await groups_.fetch_directory(deadline - member_.ports.executor.now());
  if (!directory) {
    plan.lacking.emplace_back("PostgreSQL's databases: their directory has no quorum");
    co_return plan;
  }
  // A database that moves between two parts could be in neither.
  plan.epochs[0] = (*directory)->epoch();
  std::vector<Directory::Entry> instances = all_instances(**directory);
  std::ranges::reverse(instances);  // so that `main` is restored first
  std::set<std::string> sharded;
  for (const Directory::Entry& instance : instances) {
    if (instance.is_unfinished()) continue;
    const std::string& database = instance.shard().database();
    if (!instance.has_shard())
      co_await plan_at_leader(member_, groups_.instance(instance.number()).id(), instance.name(),
                              "PostgreSQL's instance " + instance.name(), deadline, plan);
    else if (sharded.insert(database).second)
      co_await plan_shards(shards_of(**directory, database), deadline, plan);
  }
  for (BackupPlan::Part& part : plan.parts) part.is_independent = true;
  co_return plan;
}

/// A backup has all shards of a database, with whole transactions, or none.
Task<void> InstanceBackup::plan_shards(std::vector<Directory::Entry> shards, Instant deadline, BackupPlan& plan) {
  constexpr Duration cut_limit = 3s, retry_pause = 500ms;
  Executor& executor = member_.ports.executor;
  const std::string what = "PostgreSQL's database " + shards[0].shard().database();
  Result<std::vector<shards::ShardCut>> cuts = fail(ErrorCode::unavailable, "it does not have all its shards");
  const bool is_split = shards.back().shard().is_joining();
  if (is_split) cuts = fail(ErrorCode::unavailable, "a shard is being split: see asterism db status");
  while (are_whole(shards) && !is_split) {
    cuts = co_await with_timeout(cut_limit, shards::find_common_cut(executor, groups_, sessions_, shards));
    if (cuts || executor.now() + retry_pause + cut_limit >= deadline) break;
    co_await sleep_for(retry_pause);
  }
  if (!cuts) {
    plan.lacking.push_back(fmt::format("{}: {}", what, cuts.error().message));
    co_return;
  }
  for (size_t i = 0; i < shards.size(); ++i)
    co_await plan_at_leader(member_, groups_.instance(shards[i].number()).id(), (*cuts)[i].text(), what, deadline,
                            plan);
}

Task<Status> InstanceBackup::save(std::string part, BackupWriter& out) {
  CO_TRY(const auto directory, co_await groups_.fetch_directory(restore_step_limit));
  const std::optional<shards::ShardCut> cut = shards::ShardCut::parse(part);
  if (cut) part = cut->instance;
  CO_TRY(const uint32_t number, instance_named(*directory, part));
  const std::map<NodeId, Testimony> testimonies = co_await await_testimonies(member_, groups_.instance(number));
  const ShardId id = groups_.instance(number).id();
  CO_TRY_STATUS(co_await member_.local_groups.read_barrier(id));
  co_await member_.local_groups.between_entries(id);
  group::StoredMap* stored = member_.local_groups.stored_map(id);
  if (stored == nullptr) co_return fail(ErrorCode::unavailable, "the group has moved");
  group::FrozenMap frozen(member_.state(), id, *stored);
  const PrefixedMap map(frozen, Bytes(group_set::service_prefix));
  CO_TRY(const Instance instance, read_instance(map));
  if (instance.is_restoring()) out.lacks(fmt::format("PostgreSQL's instance {}, whose restore has not ended", part));
  const auto ask = [&](const proto::Question& question) { return finished(answer_question(map, instance, question)); };
  const auto add = [&](Command command) -> Task<Status> {
    const bool is_head = command.has_configure();
    for (const Directory::Entry& database : directory->databases())
      if (is_head && database.number() == number) command.add_placed_databases(database.name());
    if (is_head && cut) {
      *command.mutable_shard() = std::ranges::find(directory->instances(), number, &Directory::Entry::number)->shard();
      command.mutable_shard()->set_id(cut->id);
    }
    co_return co_await out.add(is_head ? part : "", command.SerializeAsString());
  };
  const auto copy = cut ? copy_instance : copy_history;
  CO_TRY(const Instance saved, cut ? cut->of(instance) : instance);
  if (!saved.bases().empty()) CO_TRY_STATUS(co_await copy(saved, ask, add));
  CO_TRY_STATUS(frozen.status());
  for (const auto& [node, testimony] : testimonies)
    if (testimony.verdict() == Testimony::OBJECTS && testimony.base() == newest_base(instance)) {
      out.lacks(fmt::format("{} of PostgreSQL's instance {}: see asterism db status", testimony.words(), part));
      break;
    }
  co_return Status();
}

Task<Status> InstanceBackup::check(RestoreOrder, BackupReader& heads) {
  CO_TRY(const std::optional<BackupRecord> head, co_await heads.next_head());
  if (!head || !groups_.is_used()) co_return Status();
  CO_TRY(const auto directory, co_await groups_.fetch_directory(restore_step_limit));
  if (const Result<uint32_t> number = instance_named(*directory, head->item))
    CO_TRY_STATUS(co_await fetch_target(groups_.instance(*number), head->item, false));
  co_return Status();
}

/// The command that puts the instance and its databases into the directory.
static DirectoryCommand entry_command(const std::string& name, uint32_t number, const Command& head) {
  DirectoryCommand command;
  command.mutable_restore()->mutable_instance()->set_name(name);
  command.mutable_restore()->mutable_instance()->set_number(number);
  if (head.has_shard()) *command.mutable_restore()->mutable_instance()->mutable_shard() = head.shard();
  *command.mutable_restore()->mutable_databases() = head.placed_databases();
  return command;
}

/// Splits may have added shards since the backup.
static Task<Status> drop_later_shards(Groups& groups, proto::Shard restored) {
  constexpr Duration change_look_pause = 100ms;
  for (uint64_t id = 0;; co_await sleep_for(change_look_pause)) {
    CO_TRY(const auto directory, co_await groups.fetch_directory(restore_step_limit));
    if (id != 0 && directory->change().id() == id) continue;
    const std::vector<Directory::Entry> present = shards_of(*directory, restored.database());
    if (present.size() <= restored.count()) co_return Status();
    DirectoryCommand command;
    id = hash_combine(restored.id(), directory->epoch()) >> 12 | 1;
    command.mutable_begin()->set_id(id);
    command.mutable_begin()->set_step(Change::REMOVE);
    command.mutable_begin()->set_name(present.back().name());
    command.mutable_begin()->set_target(present.back().number());
    CO_TRY_STATUS(co_await groups.propose(command, restore_step_limit));
  }
}

/// Fails if the instance may still have such a session. The databases' subscriptions are disabled, since their workers
/// would start again and take the changes that the restored database needs.
static Task<Status> end_sessions_of(Member& member, InstanceGroup& group, std::set<std::string> databases) {
  constexpr Duration end_limit = 5s;
  const std::string text = Catalog::end_sessions(databases) + Catalog::disable_subscriptions(databases);
  CO_TRY(const Instance instance, co_await group.fetch(restore_step_limit));
  const bool has_primary = instance.primary() != 0;
  if (has_primary && co_await ask_primary(member, group, text, end_limit)) co_return Status();
  // The vacancy ends all sessions, and the next primary disables the subscriptions before their workers start. During
  // an upgrade the group cannot store the names yet, so that primary is asked.
  const bool stores_names = member.cluster.level() >= stopped_subscriptions_feature_level;
  if (!stores_names && !has_primary) co_return Status();
  Command command;
  if (stores_names)
    command.mutable_hide()->mutable_names()->Assign(databases.begin(), databases.end());
  else
    command.set_vacate(0);
  const Result<Instance> vacated = co_await group.propose(instance.epoch(), std::move(command), restore_step_limit);
  // If the epoch has changed, a failover has ended the sessions already.
  if (!vacated && vacated.error().code != ErrorCode::wrong_epoch) co_return fail(vacated.error());
  // Until its lease has ended, the former primary may acknowledge asynchronous commits.
  co_await sleep_for(Gate::takeover_wait);
  if (!stores_names) CO_TRY_STATUS(co_await ask_primary(member, group, text, restore_step_limit));
  co_return Status();
}

/// A name that the restore takes from another instance leaves a hidden database there, whose sessions would go on
/// writing to it.
static Task<Status> end_hidden_sessions(Member& member, Groups& groups, Directory before, Directory after,
                                        uint32_t restored) {
  std::map<uint32_t, std::set<std::string>> taken;  // by their former instance
  for (const Directory* directory : {&before, &after})
    for (const Directory::Entry& database : directory->databases())
      if (const uint32_t former = place_of(before, database.name()); former != place_of(after, database.name()))
        taken[former].insert(database.name());
  taken.erase(restored);
  for (const Directory::Entry& instance : before.instances())
    if (instance.has_shard()) taken.erase(instance.number());
  for (const auto& [number, names] : taken) {
    const Status ended = co_await end_sessions_of(member, groups.instance(number), names);
    if (!ended)
      co_return fail(ended.error().code,
                     "sessions of PostgreSQL's instance {0} may still write to the replaced database {1}: {2}. Run "
                     "asterism db restart --instance {0} when that instance has a majority, and restore again",
                     name_of_instance(before, number), fmt::join(names, ", "), ended.error().message);
  }
  co_return Status();
}

Task<Status> InstanceBackup::restore(RestoreOrder order, BackupReader& in) {
  CO_TRY(const std::optional<BackupRecord> head, co_await in.next_head());
  if (!head) co_return Status();
  CO_TRY(const Command first, parse_message<Command>(head->value));
  // A shard belongs to its cut only when it has its data.
  Command unfinished = first;
  if (first.has_shard()) unfinished.mutable_shard()->clear_id();
  CO_TRY(const auto before, co_await groups_.fetch_directory(restore_step_limit));
  Result<uint32_t> known_number = instance_named(*before, head->item);
  if (!known_number) known_number = co_await groups_.find_free_number(before, restore_step_limit);
  CO_TRY(const uint32_t number, known_number);
  const DirectoryCommand entry = entry_command(head->item, number, unfinished);
  if (order.replace) {
    // This comes first too, since a restore that is repeated after the directory's change finds no hidden database.
    CO_TRY(Directory planned, apply_command(*before, entry));
    CO_TRY_STATUS(co_await end_hidden_sessions(member_, groups_, *before, std::move(planned), number));
  }
  CO_TRY(const Directory after, co_await groups_.propose(entry, restore_step_limit));
  if (first.has_shard() && order.replace) CO_TRY_STATUS(co_await drop_later_shards(groups_, first.shard()));
  InstanceGroup& group = groups_.instance(number);
  CO_TRY(Instance instance, co_await begin_restore(group, head->item, order.replace));
  if (order.replace) CO_TRY_STATUS(co_await end_hidden_sessions(member_, groups_, *before, after, number));
  for (std::optional<Bytes> record = head->value; record;) {
    CO_TRY(Command command, parse_message<Command>(*record));
    if (command.has_begin()) command.mutable_begin()->mutable_origin()->set_restore_id(member_.ports.random.next() | 1);
    CO_TRY(instance, co_await group.propose(instance.epoch(), std::move(command), restore_step_limit));
    CO_TRY(record, co_await in.next_content());
  }
  if (instance.is_restoring()) co_return fail(ErrorCode::corrupt, "the backup of the databases is cut short");
  if (first.has_shard())
    CO_TRY_STATUS(co_await groups_.propose(entry_command(head->item, number, first), restore_step_limit));
  co_return Status();
}

}  // namespace asterism::databases
