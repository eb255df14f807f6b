#include "services/log/partitions/offsets_topic.h"

#include "engine/runtime/timeout.h"

namespace asterism::log {

namespace {

constexpr Duration publish_pause = 250ms, publish_barrier_limit = 1s;
constexpr size_t published_at_once = 500;

/// Kafka's OffsetCommitKey.
struct PublishedKey {
  int16_t version = 1;
  std::string group, topic;
  int32_t partition = 0;
  void fields(auto& io) { io(version, group, topic, partition); }
};

/// Kafka's OffsetCommitValue.
struct PublishedValue {
  int16_t version = 3;
  int64_t offset = 0;
  int32_t leader_epoch = -1;
  std::string metadata;
  int64_t commit_ms = 0;
  void fields(auto& io) { io(version, offset, leader_epoch, metadata, commit_ms); }
};

Bytes published_key(const std::string& group, const Topic& topic, int32_t partition) {
  return encode_payload(PublishedKey{.group = group, .topic = topic.name, .partition = partition}).bytes;
}

/// Offsets have no time of their own, so it is that of the group's last change.
Bytes published_value(const StoredGroups::Group& group, const GroupOffset& offset) {
  return encode_payload(PublishedValue{.offset = offset.offset,
                                       .leader_epoch = offset.leader_epoch,
                                       .metadata = offset.metadata,
                                       .commit_ms = group.changed_ms})
      .bytes;
}

}  // namespace

Task<Status> create_offsets_topic(PartitionedLog& log, Instant deadline) {
  if (log.topics().find(offsets_topic) != nullptr) co_return Status();
  PartitionedLog::NewTopic topic;
  topic.name = offsets_topic;
  topic.is_internal = true;
  topic.partitions = Coordinator::count;
  // A new leader reads its whole partition, and the file that is being written is not compacted.
  topic.settings = {{"cleanup.policy", "compact"}, {"segment.bytes", std::to_string(8 << 20)}};
  const auto created = co_await log.create(std::move(topic), deadline);
  if (!created && created.error().code != ErrorCode::already_exists) co_return fail(created.error());
  co_return Status();
}

OffsetsPublisher::OffsetsPublisher(PartitionedLog& log, NeighbourTopics& leaders)
    : log_(log), leaders_(leaders), tasks_(log.context().executor) {
  tasks_.spawn(run());
}

Task<void> OffsetsPublisher::run() {
  while (true) {
    const bool is_idle = topic_id_ == Uuid() && log_.topics().find(offsets_topic) == nullptr;
    if (is_idle) co_await log_.context().member.news.wait();
    co_await sleep_for(publish_pause);
    const Topic* found = log_.topics().find(offsets_topic);
    const Topic topic = found != nullptr ? *found : Topic();
    if (std::exchange(topic_id_, topic.id) != topic.id)
      for (const auto& coordinator : log_.coordinators()) coordinator->forget_changed_offsets();
    const std::vector<ShardId> coordinators = log_.topics().coordinators();
    for (size_t i = 0; i < std::min(coordinators.size(), topic.partitions.size()); ++i) {
      const std::shared_ptr<Coordinator> coordinator = log_.coordinator(coordinators[i]);
      if (!coordinator) continue;
      // After a failure the next round begins with all offsets.
      const bool is_published = coordinator->leads() && co_await publish({coordinator, topic.partitions[i]});
      if (!is_published) coordinator->forget_changed_offsets();
    }
  }
}

Task<Status> OffsetsPublisher::publish(Feed feed) {
  const Answer<ChangedOffsets> changed = co_await feed.coordinator->take_changed_offsets();
  if (!changed) co_return fail(ErrorCode::not_leader, "the coordinator has another leader");
  CO_TRY_STATUS(co_await (changed->is_complete ? publish_changes(feed, *changed) : publish_all(feed)));
  co_return co_await send(feed);
}

Task<Status> OffsetsPublisher::publish_changes(Feed& feed, const ChangedOffsets& changed) {
  const StoredGroups& stored = feed.coordinator->stored();
  bool lacks_a_name = false;
  for (const auto& [id, places] : changed.places) {
    CO_TRY(const auto group, stored.find(id));
    for (const StoredGroups::Place& place : places) {
      const Topic* topic = log_.topics().find(place.first);
      lacks_a_name |= topic == nullptr;
      if (topic == nullptr) continue;
      CO_TRY(const auto offset, stored.offset(id, place));
      std::optional<Bytes> value;
      if (group && offset && !group->is_share()) value = published_value(*group, *offset);
      CO_TRY_STATUS(co_await add(feed, published_key(id, *topic, place.second), std::move(value)));
    }
  }
  // Only the published keys still have the name of a deleted topic.
  if (lacks_a_name) CO_TRY_STATUS(co_await delete_outdated(feed));
  co_return Status();
}

Task<Status> OffsetsPublisher::publish_all(Feed& feed) {
  // A topic of which this node has not heard yet is not gone.
  ServiceContext& context = log_.context();
  CO_TRY_STATUS(co_await context.member.metadata.barrier(context.executor.now() + publish_barrier_limit));
  CO_TRY_STATUS(co_await delete_outdated(feed));
  for (std::string from;; co_await yield_now()) {
    CO_TRY(const auto groups, feed.coordinator->stored().groups(from, published_at_once));
    if (groups.empty()) co_return Status();
    for (const StoredGroups::Group& group : groups) CO_TRY_STATUS(co_await publish_group(feed, group));
    from = groups.back().id + '\0';
  }
}

Task<Status> OffsetsPublisher::publish_group(Feed& feed, StoredGroups::Group group) {
  if (group.is_share()) co_return Status();
  for (StoredGroups::Place from;; co_await yield_now()) {
    CO_TRY(const auto offsets, feed.coordinator->stored().offsets(group.id, from, published_at_once));
    for (const GroupOffset& offset : offsets)
      if (const Topic* topic = log_.topics().find(offset.topic))
        CO_TRY_STATUS(
            co_await add(feed, published_key(group.id, *topic, offset.partition), published_value(group, offset)));
    if (offsets.size() < published_at_once) co_return Status();
    from = {offsets.back().topic, offsets.back().partition + 1};
  }
}

/// Reads the partition, and appends a tombstone for each key whose offset is not stored any more.
Task<Status> OffsetsPublisher::delete_outdated(Feed& feed) {
  CO_TRY(const TopicAccess::Offsets bounds, co_await leaders_.offsets_of(feed.partition));
  for (uint64_t next = bounds.start; next < bounds.end;) {
    CO_TRY(const TopicAccess::Records page, co_await leaders_.read_from(feed.partition, next));
    if (page.next <= next) co_return fail(ErrorCode::unavailable, "the partition's leader lacks offset {}", next);
    next = page.next;
    std::map<Bytes, bool> has_value;
    for (const TopicAccess::Record& record : page.records)
      has_value[record.key.value_or("")] = record.value.has_value();
    for (const auto& [bytes, is_live] : has_value) {
      const auto key = decode_payload<PublishedKey>({bytes});
      if (!is_live || !key) continue;
      std::optional<GroupOffset> offset;
      if (const Topic* topic = log_.topics().find(key->topic)) {
        CO_TRY(offset, feed.coordinator->stored().offset(key->group, {topic->id, key->partition}));
      }
      if (!offset || offset->revision != 0) CO_TRY_STATUS(co_await add(feed, bytes, std::nullopt));
    }
  }
  co_return Status();
}

Task<Status> OffsetsPublisher::add(Feed& feed, Bytes key, std::optional<Bytes> value) {
  kafka::Record& record = feed.unsent.emplace_back();
  record.timestamp = log_.context().clock.wall_now().us / 1000;
  record.key = std::move(key);
  record.value = std::move(value);
  if (feed.unsent.size() < published_at_once) co_return Status();
  co_return co_await send(feed);
}

Task<Status> OffsetsPublisher::send(Feed& feed) {
  if (!feed.coordinator->leads()) co_return fail(ErrorCode::not_leader, "the coordinator has another leader");
  co_return co_await leaders_.append_to(feed.partition, std::exchange(feed.unsent, {}));
}

}  // namespace asterism::log
