#include "services/log/service/log_backup.h"

#include "engine/base/parse_as.h"
#include "engine/runtime/timeout.h"
#include "services/log/records/batch_packer.h"
#include "services/log/service/saved_offsets.h"

namespace asterism::log {

namespace {

/// The first has the partition's group and the offset before which records are cut as varints, and then batches. The
/// second is a saved commit.
constexpr RpcMethod partition_refill = 207, coordinator_commit = 208;

constexpr const char *topics_part = "topics", *offsets_part = "offsets-", *group_settings_part = "group-settings";
/// A number follows: the id of a cut for the first two, and a digest of Transactions for the third, which stays empty.
constexpr const char *offsets_at_part = "offsets-at-", *topics_at_part = "topics-at-", *decisions_part = "decisions-";
/// The first byte of a topic's content. A beginning has the partition's index and first offset as varints.
constexpr char beginning_kind = 'p', batch_kind = 'b';

constexpr Duration backup_call_limit = 10s, coordinator_pause = 50ms;
constexpr size_t refill_bytes = 1 << 20, refill_batches = 2000;

/// None unless the part's name is the prefix and a number.
std::optional<uint64_t> number_in_part(std::string_view part, std::string_view prefix) {
  return part.starts_with(prefix) ? parse_as<uint64_t>(part.substr(prefix.size())) : std::nullopt;
}

/// In the place of a saved topic's replication factor: the default of the cluster that restores it.
constexpr uint32_t unchosen_copies = 0;

Bytes encode_saved_topic(const Topic& topic) {
  Bytes bytes;
  ByteWriter out(bytes);
  out.varint(topic.partitions.size());
  out.varint(topic.copies);
  for (const auto& [name, value] : topic.settings) {
    out.sized(name);
    out.sized(value);
  }
  return bytes;
}

Result<PartitionedLog::NewTopic> decode_saved_topic(const BackupRecord& head) {
  PartitionedLog::NewTopic topic;
  topic.name = head.item;
  ByteReader in(head.value);
  topic.partitions = static_cast<int32_t>(in.varint());
  if (const uint64_t copies = in.varint(); copies != unchosen_copies) topic.copies = static_cast<int32_t>(copies);
  while (!in.at_end()) {
    const std::string name(in.sized());
    topic.settings[name] = in.sized();
  }
  if (in.failed()) return fail(ErrorCode::corrupt, "topic {} in the backup is malformed", head.item);
  return topic;
}

Bytes encode_beginning(size_t partition, uint64_t start) {
  Bytes bytes(1, beginning_kind);
  ByteWriter out(bytes);
  out.varint(partition);
  out.varint(start);
  return bytes;
}

/// Takes the first batch from `batches`.
Result<std::pair<kafka::RecordBatch, BytesView>> take_batch(BytesView& batches) {
  TRY(const kafka::RecordBatch header, kafka::read_batch_header(batches));
  if (header.base_offset < 0 || !kafka::batch_is_whole(header, batches))
    return fail(ErrorCode::corrupt, "the batch at offset {} is damaged", header.base_offset);
  const BytesView batch = batches.substr(0, header.bytes);
  batches.remove_prefix(header.bytes);
  return std::pair(header, batch);
}

std::unexpected<Error> written_meanwhile() {
  return fail(ErrorCode::already_exists,
              "a producer has written to it during the restore: stop the producers, and restore with --replace");
}

/// Whether the partition has this batch at its offset, from an attempt whose answer was lost.
Task<bool> has_batch(Partition& partition, kafka::RecordBatch header, BytesView batch) {
  // The attempt has cut it too, or a compaction has changed it since.
  if (static_cast<uint64_t>(header.next_offset()) <= partition.dirty_start()) co_return true;
  Partition::Fetched stored;
  const uint64_t offset = std::max(static_cast<uint64_t>(header.base_offset), partition.dirty_start());
  if (!co_await partition.fetch(offset, 1, stored) || stored.batches.empty()) co_return false;
  Bytes found(BytesView(stored.batches.front()));
  kafka::place_batch(found.data(), header.base_offset, header.leader_epoch);
  co_return found == batch;
}

}  // namespace

/// What the hints for a topic mean for one partition. A hint's numbers are a producer, and its next sequence number in
/// each partition. Its batches from there on are left out, because its saved state will write them again. In further
/// partitions all of its batches are.
class LogBackup::RepeatedOutput {
 public:
  RepeatedOutput(const std::vector<BackupHint>& hints, const std::string& topic, size_t index) {
    for (const auto& [service, item, numbers] : hints)
      if (item == topic && !numbers.empty())
        first_sequences_[numbers[0]] = 1 + index < numbers.size() ? static_cast<int32_t>(numbers[1 + index]) : 0;
  }

  /// Gets the batches in their order. Sequence numbers wrap, so they are not compared by size.
  bool leaves_out(const kafka::RecordBatch& batch) {
    const auto first = first_sequences_.find(batch.producer_id);
    if (first != first_sequences_.end() && first->second == batch.base_sequence) reached_.insert(batch.producer_id);
    return reached_.contains(batch.producer_id);
  }

 private:
  std::map<int64_t, int32_t> first_sequences_;  // by producer
  std::set<int64_t> reached_;
};

/// Appends saved batches to an empty partition, each at the offset that it had.
class LogBackup::Refill {
 public:
  Refill(NeighbourTopics& leaders, ShardId group) : leaders_(leaders), group_(group) {}

  ShardId group() const { return group_; }
  void begin_at(uint64_t start) { start_ = start; }

  Task<Status> add(Bytes batch) {
    BytesView rest = batch;
    CO_TRY(const auto taken, take_batch(rest));
    const kafka::RecordBatch& header = taken.first;
    const auto base = static_cast<uint64_t>(header.base_offset);
    if (base < end_) co_return fail(ErrorCode::corrupt, "the backup has offset {} twice", base);
    CO_TRY_STATUS(co_await skip_to(base));
    // This cluster gives the same ids to other producers, whose batches would be taken for repeated ones.
    if (header.producer_id != kafka::no_producer) kafka::disown_batch(batch);
    co_return co_await queue(std::move(batch), static_cast<uint64_t>(header.next_offset()));
  }

  Task<Status> finish() {
    CO_TRY_STATUS(co_await skip_to(start_));
    if (end_ == 0) co_return Status();
    co_return co_await send();
  }

 private:
  /// Offsets that retention had removed are taken by batches of one empty record, which are cut at once.
  Task<Status> skip_to(uint64_t offset) {
    if (offset > end_ && offset > start_) co_return fail(ErrorCode::corrupt, "the backup lacks offset {}", end_);
    while (end_ < offset) {
      const auto count = static_cast<int32_t>(std::min<uint64_t>(offset - end_, INT32_MAX));
      Bytes filler = kafka::write_batch({kafka::Record()});
      kafka::stretch_batch(filler, count);
      kafka::place_batch(filler.data(), static_cast<int64_t>(end_), -1);
      CO_TRY_STATUS(co_await queue(std::move(filler), end_ + static_cast<uint64_t>(count)));
    }
    co_return Status();
  }

  Task<Status> queue(Buffer batch, uint64_t end) {
    const bool is_full = queued_.size() + batch.size() > refill_bytes || batches_ == refill_batches;
    if (is_full && batches_ > 0) CO_TRY_STATUS(co_await send());
    queued_ += batch.view();
    ++batches_;
    end_ = end;
    co_return Status();
  }

  Task<Status> send() {
    Bytes request = pooled_room(varint_bytes_max + queued_.size());
    ByteWriter(request).varint(std::min(start_, end_));
    request += queued_;
    queued_.clear();
    batches_ = 0;
    CO_TRY_STATUS(co_await leaders_.call_leader(group_, partition_refill, std::move(request)));
    co_return Status();
  }

  NeighbourTopics& leaders_;
  const ShardId group_;
  uint64_t start_ = 0;
  uint64_t end_ = 0;  // behind the queued batches
  Bytes queued_;
  size_t batches_ = 0;  // that are queued
};

LogBackup::LogBackup(PartitionedLog& log, NeighbourTopics& leaders, registry::Registry& schemas, BackupCuts& cuts)
    : log_(log), context_(log.context()), leaders_(leaders), schemas_(schemas), cuts_(cuts) {
  Rpc& rpc = context_.member.rpc;
  rpc.handle(partition_refill, [this](RpcRequest request) { return serve_refill(std::move(request)); });
  rpc.handle(coordinator_commit, [this](RpcRequest request) { return serve_commit(std::move(request)); });
}

Instant LogBackup::deadline() const { return context_.executor.now() + backup_call_limit; }

// Saving.

bool LogBackup::has_quorum(ShardId group) const {
  const PartitionPlace place = log_.place(group);
  return place.replicas.empty() || 2 * place.up.size() > place.replicas.size();
}

/// A cut needs every group. Without one of them, the backup saves what it can reach, and is incomplete.
bool LogBackup::needs_cut() const {
  const std::vector<uint32_t> coordinators = log_.transactions().used_coordinators();
  if (coordinators.empty() || context_.member.cluster.level() < backup_cut_feature_level) return false;
  std::vector<ShardId> groups = log_.topics().coordinators();
  for (const uint32_t each : coordinators) groups.push_back(log_.transactions().group_of(each));
  for (const auto& [name, topic] : log_.topics().all())
    if (name != offsets_topic) groups.insert(groups.end(), topic.partitions.begin(), topic.partitions.end());
  return std::ranges::all_of(groups, [this](ShardId group) { return has_quorum(group); });
}

Task<BackupPlan> LogBackup::plan(Instant deadline) {
  BackupPlan plan;
  if (needs_cut()) {
    const std::string id = std::to_string(context_.random.next());
    plan.parts.push_back({.name = offsets_at_part + id, .node = context_.self});
    plan.parts.push_back({.name = topics_at_part + id, .node = context_.self});
  } else {
    co_await plan_without_cut(deadline, plan);
  }
  // The settings are restored after the topics, and before the offsets.
  const auto is_of_offsets = [](const BackupPlan::Part& part) { return part.name.starts_with(offsets_part); };
  if (!log_.topics().configured_groups().empty())
    plan.parts.insert(std::ranges::find_if_not(plan.parts, is_of_offsets),
                      {.name = group_settings_part, .node = context_.self});
  co_await schemas_.plan_backup(deadline, plan);
  co_return plan;
}

/// The offsets and the partitions are saved one after the other. That saves whole transactions only if none is decided
/// meanwhile, which the last part checks.
Task<void> LogBackup::plan_without_cut(Instant deadline, BackupPlan& plan) {
  const std::vector<ShardId> coordinators = log_.topics().coordinators();
  for (size_t i = 0; i < coordinators.size(); ++i)
    co_await plan_at_leader(context_.member, coordinators[i], offsets_part + std::to_string(i),
                            "offsets of consumer groups", deadline, plan);
  plan.parts.push_back({.name = topics_part, .node = context_.self});
  const Result<uint64_t> digest = co_await log_.transactions().finish_all_commits(this->deadline());
  if (digest)
    plan.parts.push_back({.name = decisions_part + std::to_string(*digest), .node = context_.self});
  else
    plan.lacking.push_back("log: some transactions may be saved in part: " + digest.error().message);
}

Task<Status> LogBackup::check_decisions(uint64_t planned_digest, BackupWriter& out) {
  CO_TRY(const uint64_t digest, co_await log_.transactions().finish_all_commits(deadline()));
  if (digest == planned_digest) co_return Status();
  if (needs_cut())
    co_return fail(ErrorCode::unavailable, "transactions have ended while the log was saved without a cut");
  const bool is_upgraded = context_.member.cluster.level() >= backup_cut_feature_level;
  out.lacks(
      fmt::format("log: transactions have ended during the backup, and may be saved in part. Stop their producers, "
                  "or {}",
                  is_upgraded ? "start the nodes that are down" : "upgrade all nodes"));
  co_return Status();
}

Task<Status> LogBackup::save(std::string part, BackupWriter& out) {
  if (part == registry::Registry::backup_part) co_return co_await schemas_.save(out);
  if (part == group_settings_part) co_return co_await save_group_settings(out);
  if (part == topics_part) co_return co_await save_topics(out);
  if (const auto digest = number_in_part(part, decisions_part)) co_return co_await check_decisions(*digest, out);
  if (const auto id = number_in_part(part, offsets_at_part)) {
    const Status saved = co_await save_offsets_at_cut(*id, out);
    if (!saved) co_await cuts_.drop(*id);
    co_return saved;
  }
  if (const auto id = number_in_part(part, topics_at_part)) {
    const Status saved = co_await save_topics_at_cut(*id, out);
    co_await cuts_.drop(*id);
    co_return saved;
  }
  const std::optional<uint64_t> index = number_in_part(part, offsets_part);
  if (!index || *index >= log_.topics().coordinators().size())
    co_return fail(ErrorCode::not_found, "the log has no part {}", part);
  co_return co_await save_offsets(log_.topics().coordinators()[*index], out);
}

Task<Status> LogBackup::save_offsets_at_cut(uint64_t id, BackupWriter& out) {
  const std::string first_topic;
  TaskGroup beside(context_.executor);
  beside.spawn(cuts_.keep(id, first_topic));
  CO_TRY(const std::shared_ptr<const BackupCuts::Cut> cut, co_await cuts_.take(id));
  for (const BackupCuts::FrozenCoordinator& each : cut->coordinators)
    CO_TRY_STATUS(co_await save_offset_pages(
        [&](std::string from) { return cuts_.read_offsets(id, each, std::move(from)); }, out));
  co_return Status();
}

Task<Status> LogBackup::save_topics_at_cut(uint64_t id, BackupWriter& out) {
  CO_TRY(const std::shared_ptr<const BackupCuts::Cut> cut, cuts_.find(id));
  std::string present_topic;
  TaskGroup beside(context_.executor);
  beside.spawn(cuts_.keep(id, present_topic));
  for (const auto& [topic, extents] : cut->topics) {
    present_topic = topic.name;
    const bool is_deleted = log_.topics().find(topic.id) == nullptr;
    if (!is_deleted) CO_TRY_STATUS(co_await save_topic(topic, extents, out));
  }
  co_return Status();
}

Task<Status> LogBackup::save_topics(BackupWriter& out) {
  const auto& topics = log_.topics().all();
  // Topics come and go while one is saved.
  for (auto next = topics.begin(); next != topics.end();) {
    const std::string name = next->first;
    // The offsets are saved with their coordinators.
    if (name != offsets_topic) CO_TRY_STATUS(co_await save_topic(next->second, {}, out));
    next = topics.upper_bound(name);
  }
  co_return Status();
}

Task<Status> LogBackup::save_offsets(ShardId group, BackupWriter& out) {
  CO_TRY(const std::shared_ptr<FrozenOffsets> frozen, co_await FrozenOffsets::freeze(log_, group, deadline()));
  co_return co_await save_offset_pages([&](std::string from) { return frozen->read_page(std::move(from)); }, out);
}

Task<Status> LogBackup::save_group_settings(BackupWriter& out) {
  // They may change while the writer waits.
  for (const auto groups = log_.topics().configured_groups(); const auto& [group, values] : groups) {
    Bytes head;
    ByteWriter fields(head);
    fields.sized(group);
    for (const auto& [name, value] : values) {
      fields.sized(name);
      fields.sized(value);
    }
    CO_TRY_STATUS(co_await out.add("(group settings)", head));
  }
  co_return Status();
}

/// `at_cut` has an extent for each partition. If it is empty, each partition is saved as it is in its turn.
Task<Status> LogBackup::save_topic(Topic topic, std::span<const Extent> at_cut, BackupWriter& out) {
  const uint32_t copies = log_.topics().copies_of(topic);
  const bool waits_for_machines = copies == Topics::copies_unless_told && log_.topics().replicas_of(topic) < copies;
  topic.copies = waits_for_machines ? unchosen_copies : copies;
  CO_TRY_STATUS(co_await out.add(topic.name, encode_saved_topic(topic)));
  std::vector<size_t> without_quorum;
  for (size_t index = 0; index < topic.partitions.size(); ++index) {
    const ShardId group = topic.partitions[index];
    if (!has_quorum(group)) {
      without_quorum.push_back(index);
      continue;
    }
    RepeatedOutput repeated(out.hints(), topic.name, index);
    Result<Extent> extent = at_cut.empty() ? Extent() : at_cut[index];
    if (at_cut.empty()) extent = co_await cuts_.extent_of(group, deadline());
    const Status saved = extent ? co_await save_partition(group, index, *extent, repeated, out) : fail(extent.error());
    if (!saved)
      co_return fail(saved.error().code, "partition {} of topic {}: {}", index, topic.name, saved.error().message);
  }
  if (!without_quorum.empty())
    out.lacks(
        fmt::format("topic {}: these partitions have no quorum: {}", topic.name, fmt::join(without_quorum, ", ")));
  co_return Status();
}

Task<Status> LogBackup::save_partition(ShardId group, size_t index, Extent extent, RepeatedOutput& repeated,
                                       BackupWriter& out) {
  CO_TRY_STATUS(co_await out.add({}, encode_beginning(index, extent.start)));
  Bytes record;
  for (uint64_t next = extent.start, round_start = next; next < extent.end;) {
    const Result<Buffer> fetched = co_await leaders_.fetch_batches(group, next, Partition::AtOpen::skip);
    if (!fetched) {
      // Retention may have overtaken the backup.
      CO_TRY(const Extent now, co_await cuts_.extent_of(group, deadline()));
      if (now.start <= next) co_return fail(fetched.error());
      if (!extent.is_of_cut && now.compacted_end != extent.compacted_end) extent.end = now.end;
      extent.start = now.start;
      extent.compacted_end = now.compacted_end;
      co_return co_await save_partition(group, index, std::move(extent), repeated, out);
    }
    if (fetched->empty()) co_return fail(ErrorCode::unavailable, "its leader lacks offset {}", next);
    for (BytesView rest = *fetched; !rest.empty() && !(extent.is_of_cut && next >= extent.end);) {
      CO_TRY(const auto taken, take_batch(rest));
      const auto& [header, batch] = taken;
      record.assign(1, batch_kind);
      // After a compaction batches have other bounds than before.
      const bool may_be_repacked = next > extent.start || next < extent.compacted_end;
      if (static_cast<uint64_t>(header.base_offset) < next && may_be_repacked) {
        CO_TRY(const Bytes clipped, kafka::clip_batch(header, batch, next));
        record += clipped;
      } else if (repeated.leaves_out(header) || (extent.is_of_cut && extent.has_open(header))) {
        record += kafka::blank_batch(header);
      } else {
        record += batch;
      }
      CO_TRY_STATUS(co_await out.add({}, record));
      next = static_cast<uint64_t>(header.next_offset());
    }
    if (next < extent.end) continue;
    // A compaction may have removed a key's record in favour of one that lies behind the end.
    CO_TRY(const Extent now, co_await cuts_.extent_of(group, deadline()));
    if (extent.is_of_cut && now.compacted_end > extent.stable_end())
      co_return fail(ErrorCode::unavailable, "it was compacted during the backup");
    const bool was_compacted = now.compacted_end > std::max(extent.compacted_end, round_start);
    if (was_compacted && !extent.is_of_cut) extent.end = now.end;
    extent.compacted_end = now.compacted_end;
    round_start = next;
  }
  co_return Status();
}

// Restoring.

Task<Status> LogBackup::check(RestoreOrder order, BackupReader& heads) {
  if (order.part == registry::Registry::backup_part) co_return co_await schemas_.check_restore(heads);
  if (order.part == group_settings_part) co_return Status();
  while (true) {
    CO_TRY(const std::optional<BackupRecord> head, co_await heads.next_head());
    if (!head) co_return Status();
    CO_TRY_STATUS(check_topic_name(head->item));
    if (log_.topics().find(head->item) != nullptr) co_return exists_already("topic " + head->item);
  }
}

Task<Status> LogBackup::restore(RestoreOrder order, BackupReader& in) {
  if (order.part == registry::Registry::backup_part) co_return co_await schemas_.restore(in);
  if (order.part == group_settings_part) co_return co_await restore_group_settings(order.replace, in);
  while (true) {
    CO_TRY(std::optional<BackupRecord> head, co_await in.next_head());
    if (!head) co_return Status();
    if (!order.part.starts_with(topics_part)) {
      // The groups may be at work on the original.
      if (!order.is_renamed) CO_TRY_STATUS(co_await restore_offsets(std::move(*head)));
      continue;
    }
    CO_TRY(const Topic topic, co_await create_topic(std::move(*head), order, in));
    if (const Status restored = co_await restore_records(topic, in); !restored)
      co_return fail(restored.error().code, "topic {}: {}", topic.name, restored.error().message);
  }
}

Task<Status> LogBackup::restore_group_settings(bool replace, BackupReader& in) {
  while (true) {
    CO_TRY(const std::optional<BackupRecord> head, co_await in.next_head());
    if (!head) co_return Status();
    ByteReader fields(head->value);
    const std::string group(fields.sized());
    SettingValues values;
    while (!fields.at_end()) {
      const std::string name(fields.sized());
      values[name] = fields.sized();
    }
    if (fields.failed() || !GroupSettings::check(values))
      co_return fail(ErrorCode::corrupt, "the settings of a consumer group in the backup are malformed");
    if (!replace && log_.topics().configured_groups().contains(group))
      in.note(fmt::format("consumer group {} keeps its present settings", group));
    else
      CO_TRY_STATUS(co_await log_.propose(Topics::configure_group(group, values), deadline()));
  }
}

void LogBackup::follow_resting(std::function<bool(const std::string& name)> is_resting) {
  log_.follow_resting(std::move(is_resting));
}

Task<Result<Topic>> LogBackup::create_topic(BackupRecord head, const RestoreOrder& order, BackupReader& in) {
  CO_TRY(PartitionedLog::NewTopic wanted, decode_saved_topic(head));
  if (const Topic* existing = log_.topics().find(wanted.name)) {
    // An interrupted restore has left it. Refilling skips the batches that it has.
    if (!order.replace && log_.is_resting(wanted.name)) co_return *existing;
    if (!order.replace) co_return exists_already("topic " + wanted.name);
    // Unlike PartitionedLog::drop(), this keeps the permissions on the topic.
    CO_TRY_STATUS(co_await log_.propose(Topics::drop(wanted.name), deadline()));
  }
  if (order.put_to_rest) CO_TRY_STATUS(co_await order.put_to_rest(wanted.name));
  const auto members = static_cast<int32_t>(context_.member.cluster.ring().machines());
  if (wanted.copies > members) {
    in.note(fmt::format("topic {} gets a replication factor of {} instead of {}, and keeps it when nodes join",
                        wanted.name, members, wanted.copies));
    wanted.copies = members;
  }
  CO_TRY(const Topic* const created, co_await log_.create(std::move(wanted), deadline()));
  if (created == nullptr) co_return fail(ErrorCode::not_found, "topic {} was deleted during the restore", head.item);
  co_return *created;
}

Task<Status> LogBackup::restore_records(Topic topic, BackupReader& in) {
  const Error malformed{ErrorCode::corrupt, "its records in the backup are malformed"};
  std::optional<Refill> refill;
  while (true) {
    CO_TRY(std::optional<Bytes> content, co_await in.next_content());
    if (!content) break;
    if (content->starts_with(batch_kind) && refill) {
      content->erase(0, 1);
      CO_TRY_STATUS(co_await refill->add(std::move(*content)));
      continue;
    }
    ByteReader beginning(*content);
    const bool begins = beginning.u8() == beginning_kind;
    const uint64_t index = beginning.varint();
    const uint64_t start = beginning.varint();
    if (!begins || beginning.failed() || index >= topic.partitions.size()) co_return fail(malformed);
    if (!refill || refill->group() != topic.partitions[index]) {
      if (refill) CO_TRY_STATUS(co_await refill->finish());
      refill.emplace(leaders_, topic.partitions[index]);
    }
    refill->begin_at(start);
  }
  if (refill) CO_TRY_STATUS(co_await refill->finish());
  co_return Status();
}

Task<Status> LogBackup::restore_offsets(BackupRecord head) {
  CO_TRY(const CommitRequest commit, decode_saved_commit(head.value));
  // The topic was deleted between the two parts of the backup.
  if (log_.topics().find(head.item) == nullptr) co_return Status();
  for (const Instant until = deadline(); context_.executor.now() < until; co_await sleep_for(coordinator_pause)) {
    const NodeId leader = co_await log_.find_coordinator(commit.group_id, until);
    if (!leader) continue;
    const auto done = co_await context_.member.rpc.call(leader, coordinator_commit, head.value, until);
    if (done) co_return Status();
    if (done.error().code == ErrorCode::invalid_argument) co_return fail(done.error());
  }
  co_return fail(ErrorCode::unavailable, "consumer group {} has no coordinator that answers", commit.group_id);
}

// On the leaders.

/// May be repeated.
Task<Result<Bytes>> LogBackup::serve_refill(RpcRequest request) {
  const Buffer payload = std::move(request.payload);
  ByteReader in(payload);
  const ShardId group{in.varint()};
  const uint64_t start = in.varint();
  CO_TRY(const auto partition, co_await leaders_.led_partition(group, request.deadline));
  CO_TRY_STATUS(co_await with_deadline(request.deadline, context_.member.local_groups.read_barrier(group)));
  std::vector<std::unique_ptr<Partition::Appending>> appended;
  for (BytesView rest = in.rest(); !rest.empty();) {
    CO_TRY(const auto taken, take_batch(rest));
    const auto base = static_cast<uint64_t>(taken.first.base_offset);
    if (base < partition->end()) {
      if (!co_await has_batch(*partition, taken.first, taken.second)) co_return written_meanwhile();
      continue;
    }
    auto appending = co_await partition->append_saved(payload.keep(taken.second), taken.first, request.deadline);
    if (!appending) co_return neighbour_error(appending.error());
    if ((*appending)->offset != base) co_return written_meanwhile();
    appended.push_back(std::move(*appending));
  }
  for (const auto& appending : appended)
    if (const auto done = co_await partition->finish(*appending, request.deadline); !done)
      co_return neighbour_error(done.error());
  if (const auto cut = co_await partition->cut(start, request.deadline); !cut) co_return neighbour_error(cut.error());
  co_return Bytes();
}

Task<Result<Bytes>> LogBackup::serve_commit(RpcRequest request) {
  CO_TRY(const CommitRequest commit, decode_saved_commit(request.payload));
  // The sender may have created the topic a moment ago.
  CO_TRY_STATUS(co_await context_.member.metadata.barrier(request.deadline));
  const Error elsewhere{ErrorCode::not_leader, "another node coordinates the consumer group"};
  const std::shared_ptr<Coordinator> coordinator = log_.coordinator(commit.group_id);
  if (!coordinator) co_return fail(elsewhere);
  const OffsetsAnswer response = co_await coordinator->commit(commit);
  for (const auto& topic : response.topics)
    for (const auto& each : topic.partitions) {
      if (each.error == LogError::none) continue;
      if (each.error == LogError::not_coordinator || each.error == LogError::coordinator_loading)
        co_return fail(elsewhere);
      if (each.error == LogError::unknown_group)
        co_return fail(ErrorCode::invalid_argument,
                       "group {} is {} share group in the backup: delete the present one, and restore with --replace",
                       commit.group_id, commit.is_share ? "a" : "no");
      if (each.error == LogError::unknown_member || each.error == LogError::group_not_empty)
        co_return fail(ErrorCode::invalid_argument,
                       "consumer group {} has members: stop its consumers, and restore with --replace",
                       commit.group_id);
      co_return fail(ErrorCode::invalid_argument, "consumer group {} rejects its offset of partition {} of topic {}",
                     commit.group_id, each.index, topic.name);
    }
  co_return Bytes();
}

}  // namespace asterism::log
