#include "services/log/partitions/partitioned_log.h"

#include <algorithm>
#include <array>

#include "engine/base/hash.h"
#include "engine/base/parse_as.h"
#include "engine/runtime/io.h"
#include "engine/runtime/timeout.h"
#include "services/log/defects.h"

namespace asterism::log {

namespace {

constexpr uint32_t producer_ids_at_once = 1000;
constexpr Duration leader_poll = 5ms, leader_pause = 50ms;
constexpr Duration tidy_pause = 30s, tidy_limit = 5s;

std::string folder_of(ShardId group) { return fmt::format("{}/{}", partitions_folder, group); }

/// None for what lies beside the partitions' folders, such as damaged files that were set aside.
std::optional<ShardId> group_of_folder(const std::string& name) {
  const auto number = parse_as<decltype(ShardId::value)>(name);
  return number ? std::optional(ShardId{*number}) : std::nullopt;
}

}  // namespace

bool may_see(const std::optional<Principal>& user, std::string_view topic) {
  using enum Permission;
  return !user || std::ranges::any_of(std::array{describe, read, write, alter, drop}, [&](Permission permission) {
    return user->may(permission, topic_resource(topic));
  });
}

bool may_create(const std::optional<Principal>& user, std::string_view topic) {
  return !user || user->may(Permission::create, topic_resource(topic)) ||
         user->may(Permission::create, broker_resources);
}

PartitionedLog::PartitionedLog(ServiceContext& context)
    : context_(context), topics_(context.member.cluster), recent_(third_of_memory(context)), tasks_(context.executor) {
  context_.member.metadata.state().add_section(Topics::section_name, topics_);
  context_.member.keeper.add_machines(
      partition_groups, {[this](const GroupInfo& group) -> group::StateMachine& { return open(group); },
                         [this](ShardId group) { close(group); }, [this] { tasks_.spawn(remove_ended()); }});
  const auto coordinate = [this](const GroupInfo& group) -> group::StateMachine& {
    return *(coordinators_[group.id] = std::make_shared<Coordinator>(group.id, context_, topics_, group_memory_));
  };
  context_.member.keeper.add_machines(
      coordinator_groups,
      {coordinate, [this](ShardId group) { close_coordinator(group); }, [this] { remove_ended_coordinators(); }});
  tasks_.spawn(tidy());
}

std::shared_ptr<Partition> PartitionedLog::make_partition(ShardId group) {
  SegmentedLog::Options options;
  options.directory = folder_of(group);
  options.new_log_id = context_.random.next() | 1;
  options.defects = context_.defects;
  auto partition =
      std::make_shared<Partition>(group, context_.member.local_groups, context_.executor, context_.clock,
                                  context_.compute, recent_, context_.member.log_files, std::move(options));
  if (const Topic* topic = topics_.topic_of(group)) partition->limit_segments(TopicSettings::of(topic->settings));
  return partition;
}

group::StateMachine& PartitionedLog::open(const GroupInfo& group) {
  auto& partition = partitions_[group.id];
  partition = make_partition(group.id);
  if (const auto removed = removed_.find(group.id); removed != removed_.end())
    partition->kept_log()->open_after(removed->second);
  return *partition;
}

void PartitionedLog::close(ShardId group) {
  auto gone = partitions_.extract(group);
  if (gone.empty()) return;
  gone.mapped()->wake_watchers();
  tasks_.spawn(erase(std::move(gone.mapped()), removed_[group] = std::make_shared<Event>()));
}

Task<void> PartitionedLog::erase(std::shared_ptr<Partition> partition, std::shared_ptr<Event> removed) {
  while (partition.use_count() > 1) co_await sleep_for(leader_poll);
  // The files of thousands of partitions would keep the disk's threads from all other work.
  constexpr size_t removals_at_once = 16;
  latest_removals_.push_back(removed);
  if (latest_removals_.size() > removals_at_once) {
    const std::shared_ptr<Event> earlier = std::move(latest_removals_.front());
    latest_removals_.pop_front();
    co_await earlier->wait();
  }
  const ShardId group = partition->group();
  Status erased = co_await partition->erase();
  partition.reset();
  const GroupInfo* known = context_.member.cluster.groups().find(group);
  const bool damaged = !erased && erased.error().code == ErrorCode::corrupt;
  if (damaged && known != nullptr && known->replicas == std::vector{context_.self}) {
    erased = Status();  // the only replica begins anew from what is whole of them
  } else if (damaged) {
    const auto aside = co_await KeyValueStore::quarantine(context_.disk, folder_of(group));
    if (aside) context_.log.error("the damaged files of group {} are kept in {}", group, *aside);
    erased = aside ? Status() : Status(fail(aside.error()));
  }
  if (!erased) context_.log.warning("files of group {} stay: {}", group, erased.error().to_string());
  removed->set();
  if (const auto latest = removed_.find(group); latest != removed_.end() && latest->second == removed)
    removed_.erase(latest);
}

/// Deletes the files of partitions that ended or moved away while this node was down.
Task<void> PartitionedLog::remove_ended() {
  if (context_.defects.has(defect::keep_deleted_partitions)) co_return;
  const auto folders = co_await list(context_.disk, partitions_folder);
  if (!folders) co_return;  // there never was a partition
  for (const DirectoryEntry& folder : *folders) {
    const auto group = group_of_folder(folder.name);
    if (!group || partitions_.contains(*group) || removed_.contains(*group)) continue;
    const auto files = co_await list(context_.disk, folder_of(*group));
    const GroupInfo* known = context_.member.cluster.groups().find(*group);
    const bool ended = known == nullptr || !known->holds(context_.self);
    if (!ended || !files || files->empty() || removed_.contains(*group)) continue;
    co_await erase(make_partition(*group), removed_[*group] = std::make_shared<Event>());
  }
}

void PartitionedLog::close_coordinator(ShardId group) {
  if (const auto gone = coordinators_.extract(group)) gone.mapped()->end();
}

/// Deletes the maps of coordinators that moved away while this node was down.
void PartitionedLog::remove_ended_coordinators() {
  for (ShardId group : topics_.coordinators()) {
    const GroupInfo* known = context_.member.cluster.groups().find(group);
    const bool lies_here = coordinators_.contains(group) || (known != nullptr && known->holds(context_.self));
    if (!lies_here) group::StoredMap(context_.member.state(), group).erase();
  }
}

std::shared_ptr<Partition> PartitionedLog::partition(ShardId group) {
  auto it = partitions_.find(group);
  return it == partitions_.end() ? nullptr : it->second;
}

std::shared_ptr<Partition> PartitionedLog::partition(const Topic& topic, int32_t index) {
  if (index < 0 || static_cast<size_t>(index) >= topic.partitions.size()) return nullptr;
  return partition(topic.partitions[static_cast<size_t>(index)]);
}

PartitionPlace PartitionedLog::place(ShardId id) const {
  PartitionPlace place;
  const GroupInfo* group = context_.member.cluster.groups().find(id);
  if (group == nullptr) return place;
  const auto is_up = [&](NodeId node) { return node == context_.self || context_.member.liveness.up(node); };
  place.replicas = group->replicas;
  std::ranges::copy_if(group->replicas, std::back_inserter(place.up), is_up);
  NodeId leader = group->leader;
  uint64_t term = group->term;
  // The replicas hear of elections before the metadata does.
  const group::LocalGroups& groups = context_.member.local_groups;
  const group::KnownLeader known = groups.known_leader(id);
  if (known.term.value > term || (groups.stopped() && known.term.value == term)) {
    leader = known.node;
    term = known.term.value;
  }
  if (leader && is_up(leader)) place.leader = leader;
  place.leader_epoch = static_cast<int32_t>(term);
  return place;
}

Answer<std::optional<uint32_t>> PartitionedLog::replicas_to_await(const Topic& topic, ShardId group) const {
  if (!topic.has_min_insync_in_force || !exceeds_majority(topic)) return std::nullopt;
  const PartitionPlace now = place(group);
  const auto needed = std::min(topic.min_insync(), static_cast<uint32_t>(now.replicas.size()));
  if (now.up.size() < needed) return refuse(LogError::too_few_replicas);
  return needed;
}

/// As in Kafka, a topic needs no more replicas than it has.
bool PartitionedLog::exceeds_majority(const Topic& topic) const {
  const uint32_t replicas = topics_.replicas_of(topic);
  return std::min(topic.min_insync(), replicas) > replicas / 2 + 1;
}

std::vector<Problem> PartitionedLog::find_settings_not_in_force() const {
  constexpr size_t named_max = 10;
  std::vector<std::string_view> names;
  for (const auto& [name, topic] : topics_.all())
    if (names.size() < named_max && !topic.has_min_insync_in_force && exceeds_majority(topic)) names.push_back(name);
  if (names.empty() || context_.member.cluster.level() < min_insync_feature_level) return {};
  return {{{},
           fmt::format("{} is from before the upgrade, and takes effect when it is set again, for the topics: {}",
                       min_insync_setting, fmt::join(names, ", "))}};
}

Task<Result<Bytes>> PartitionedLog::call_leader(ShardId group, RpcMethod method, Bytes argument, Repeat repeat,
                                                Instant deadline) {
  BufferWriter writer;
  ByteWriter(writer.tail()).varint(group.value);
  writer.add(std::move(argument));
  const Buffers request = writer.take();
  for (; context_.executor.now() < deadline; co_await sleep_for(leader_pause)) {
    if (context_.member.cluster.groups().find(group) == nullptr)
      co_return fail(ErrorCode::not_found, "the topic was deleted");
    const NodeId leader = place(group).leader;
    if (!leader) continue;
    auto answer = co_await context_.member.rpc.call_shared(leader, method, request, deadline, RpcPriority::request);
    if (answer) co_return answer;
    const ErrorCode code = answer.error().code;
    if (code == ErrorCode::closed && repeat == Repeat::if_undelivered)
      co_return fail(ErrorCode::timeout, "the partition's leader went away before it answered");
    if (code != ErrorCode::not_leader && code != ErrorCode::unavailable && code != ErrorCode::closed) co_return answer;
  }
  co_return fail(ErrorCode::unavailable, "the partition has no leader that answers");
}

int32_t PartitionedLog::default_copies() const {
  return static_cast<int32_t>(std::min<size_t>(Topics::copies_unless_told, context_.member.cluster.ring().machines()));
}

Status PartitionedLog::check(const NewTopic& topic) const {
  if (!topic.is_internal) TRY_STATUS(check_topic_name(topic.name));
  const auto members = static_cast<int32_t>(context_.member.cluster.ring().machines());
  if (topic.partitions != -1 &&
      (topic.partitions < 1 || topic.partitions > static_cast<int32_t>(Topics::partitions_max)))
    return fail(ErrorCode::invalid_argument, "Number of partitions must be from 1 to {}", Topics::partitions_max);
  if (topic.copies > members && std::cmp_greater(context_.member.cluster.nodes().size(), members))
    return fail(
        ErrorCode::invalid_argument,
        "Unable to replicate the partition {} time(s): The brokers run on only {} machine(s), and replicas never "
        "share one.",
        topic.copies, members);
  if (topic.copies != -1 && (topic.copies < 1 || topic.copies > members))
    return fail(ErrorCode::invalid_argument,
                "Unable to replicate the partition {} time(s): The target replication factor of {} cannot be reached "
                "because only {} broker(s) are registered.",
                topic.copies, topic.copies, members);
  for (const auto& [name, value] : topic.settings) TRY_STATUS(check_setting(name, value));
  return {};
}

Task<Status> PartitionedLog::drop(std::string topic, Instant deadline) {
  if (context_.defects.has(defect::revoke_after_delete)) {
    CO_TRY_STATUS(co_await propose(Topics::drop(topic), deadline));
    co_return co_await propose_record(
        MetadataState::encode_record(AccessState::section_name, AccessState::forget(topic_resource(topic))), deadline);
  }
  co_return co_await propose_record(
      MetadataState::encode_records(Topics::section_name, Topics::drop(topic), AccessState::section_name,
                                    AccessState::forget(topic_resource(topic))),
      deadline);
}

Task<Status> PartitionedLog::propose(const Bytes& command, Instant deadline) {
  return propose_record(MetadataState::encode_record(Topics::section_name, command), deadline);
}

Task<Status> PartitionedLog::propose_record(Bytes record, Instant deadline) {
  CO_TRY(std::ignore, co_await context_.member.metadata.propose_record(std::move(record), deadline));
  co_return Status();
}

/// Clients may come before this node has heard how many members there are.
Task<Status> PartitionedLog::know_members(Instant deadline) {
  if (context_.defects.has(defect::count_members_early)) co_return Status();
  CO_TRY_STATUS(co_await context_.member.metadata.barrier(deadline));
  while (context_.member.cluster.nodes().empty() && context_.executor.now() < deadline) co_await sleep_for(leader_poll);
  co_return Status();
}

Task<Result<const Topic*>> PartitionedLog::create(NewTopic wanted, Instant deadline) {
  CO_TRY_STATUS(co_await know_members(deadline));
  CO_TRY_STATUS(check(wanted));
  Topic topic;
  topic.name = wanted.name;
  topic.id = {context_.random.next(), context_.random.next()};
  // A number that nobody chose is reached as machines join.
  topic.copies = wanted.copies != -1 ? static_cast<uint32_t>(wanted.copies) : Topics::copies_unless_told;
  if (wanted.copies == -1 && context_.defects.has(defect::count_members_early))
    topic.copies = static_cast<uint32_t>(default_copies());
  topic.settings = std::move(wanted.settings);
  const auto partitions = static_cast<uint32_t>(wanted.partitions != -1 ? wanted.partitions : default_partitions());
  const Bytes command = Topics::create(topic, partitions, context_.member.down_for_placement(), wanted.assignments);
  CO_TRY_STATUS(co_await propose(command, deadline));
  warn_of_ignored_settings(topic.name, topic.settings);
  (void)co_await with_deadline(deadline, [](PartitionedLog& log, std::string name) -> Task<Status> {
    co_await log.wait_for_leaders(std::move(name));
    co_return Status();
  }(*this, wanted.name));
  co_return topics_.find(wanted.name);
}

Task<void> PartitionedLog::wait_for_leaders(std::string name) {
  while (true) {
    const Topic* topic = topics_.find(name);
    if (topic == nullptr) co_return;
    if (std::ranges::all_of(topic->partitions, [&](ShardId group) { return bool(place(group).leader); })) co_return;
    co_await sleep_for(leader_poll);
  }
}

Task<Result<int64_t>> PartitionedLog::new_producer(Instant deadline) {
  // A node with a full disk can take no ids, and clients would not ask another. Those that are taken stay below 2^62.
  if (context_.member.local_groups.stopped())
    co_return static_cast<int64_t>(context_.random.next() >> 2 | uint64_t{1} << 62);
  if (next_producer_ == producers_end_) {
    CO_TRY(const Bytes first, co_await context_.member.metadata.propose(
                                  Topics::section_name, Topics::take_producer_ids(producer_ids_at_once), deadline));
    ByteReader in(first);
    next_producer_ = in.varint();
    producers_end_ = next_producer_ + producer_ids_at_once;
  }
  co_return static_cast<int64_t>(next_producer_++);
}

/// One partition after the other, so that many that have expired do not come at once.
Task<void> PartitionedLog::tidy() {
  while (true) {
    co_await sleep_for(tidy_pause);
    std::vector<ShardId> groups;
    for (const auto& [group, partition] : partitions_) groups.push_back(group);
    for (ShardId group : groups) {
      const auto partition = this->partition(group);
      const Topic* topic = topics_.topic_of(group);
      if (!partition || topic == nullptr) continue;
      TopicSettings settings = TopicSettings::of(topic->settings);
      if (is_resting(topic->name)) settings.deletes = false;
      const std::string name = topic->name;  // the topic may be deleted meanwhile
      const uint64_t expired = co_await partition->tidy(settings, context_.executor.now() + tidy_limit);
      expired_offsets_.add(expired, context_.log, context_.executor.now(),
                           [&] { return fmt::format("retention has deleted {} offsets of topic {}", expired, name); });
    }
  }
}

void PartitionedLog::report(MetricsPage& page) const {
  page.counter("asterism_log_expired_offsets_total",
               "Offsets that retention has deleted from partitions that this node led.", expired_offsets_.total());
}

void PartitionedLog::warn_of_ignored_settings(const std::string& topic, const SettingValues& settings) const {
  for (const auto& [name, value] : settings)
    if (const SettingKind* kind = find_setting(name);
        kind != nullptr && !kind->has_effect() && value != kind->otherwise)
      context_.log.warning("topic {} has {}={:?}. {}", topic, name, value, kind->meaning);
}

ShardId PartitionedLog::coordinating(std::string_view consumer_group) const {
  const std::vector<ShardId>& all = topics_.coordinators();
  return all.empty() ? ShardId{} : all[xxh3(consumer_group) % all.size()];
}

std::shared_ptr<Coordinator> PartitionedLog::coordinator(std::string_view consumer_group) {
  return coordinator(coordinating(consumer_group));
}

std::shared_ptr<Coordinator> PartitionedLog::coordinator(ShardId group) {
  auto it = coordinators_.find(group);
  return it == coordinators_.end() ? nullptr : it->second;
}

std::vector<std::shared_ptr<Coordinator>> PartitionedLog::coordinators() const {
  std::vector<std::shared_ptr<Coordinator>> all;
  for (const auto& [group, coordinator] : coordinators_) all.push_back(coordinator);
  return all;
}

Task<NodeId> PartitionedLog::find_coordinator(std::string consumer_group, Instant deadline) {
  if (topics_.coordinators().empty() &&
      !co_await propose(Topics::create_coordinators(Coordinator::count, context_.member.down_for_placement()),
                        deadline))
    co_return NodeId{};
  while (context_.executor.now() < deadline) {
    if (const NodeId leader = place(coordinating(consumer_group)).leader) co_return leader;
    co_await sleep_for(leader_poll);
  }
  co_return NodeId{};
}

Task<bool> PartitionedLog::wait_for_coordinators(Instant deadline) {
  while (!std::ranges::all_of(topics_.coordinators(), [&](ShardId group) { return bool(place(group).leader); })) {
    if (context_.executor.now() >= deadline) co_return false;
    co_await sleep_for(leader_poll);
  }
  co_return true;
}

}  // namespace asterism::log
