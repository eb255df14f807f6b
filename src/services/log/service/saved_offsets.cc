#include "services/log/service/saved_offsets.h"

#include "engine/runtime/slices.h"
#include "engine/runtime/timeout.h"

namespace asterism::log {

namespace {

constexpr int16_t saved_commit_version = 8;
constexpr size_t offset_page_bytes = 1 << 20, offset_page_groups = 256;

/// The offsets of a group, laid out as Kafka's OffsetCommit request of `saved_commit_version`.
struct SavedCommit {
  struct Partition {
    int32_t index = 0;
    int64_t offset = 0;
    int32_t leader_epoch = -1;  // those of this cluster mean nothing in another
    std::optional<std::string> metadata;
    void fields(auto& io) { io(index, offset, leader_epoch, metadata); }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  MemberClaim by;
  std::vector<Topic> topics;
  bool is_share = false;  // as in CommitRequest
  void fields(auto& io) {
    io(by.group_id, by.generation_id, by.member_id, by.group_instance_id, topics);
    io.tagged([&](auto&& field) {
      if (is_share || kafka::decodes(io)) field(0, is_share);
    });
  }
};

Bytes encode_commit(const std::string& group_id, bool is_share, const TopicOffsets& topic) {
  SavedCommit saved;
  saved.by.group_id = group_id;
  saved.is_share = is_share;
  saved.topics.push_back({.name = topic.name, .partitions = {}});
  for (const PartitionOffset& each : topic.partitions)
    saved.topics.back().partitions.push_back({.index = each.index, .offset = each.offset, .metadata = each.metadata});
  return kafka::encode_flexible(saved, saved_commit_version);
}

}  // namespace

Result<CommitRequest> decode_saved_commit(BytesView bytes) {
  TRY(SavedCommit saved,
      kafka::decode_flexible<SavedCommit>(bytes, "the offsets of a consumer group in the backup are malformed",
                                          saved_commit_version));
  CommitRequest request{std::move(saved.by), {}};
  request.is_share = saved.is_share;
  for (const SavedCommit::Topic& topic : saved.topics) {
    request.topics.push_back({.name = topic.name, .partitions = {}});
    for (const SavedCommit::Partition& each : topic.partitions)
      request.topics.back().partitions.push_back(
          {each.index, each.offset, each.leader_epoch, each.metadata.value_or("")});
  }
  return request;
}

FrozenOffsets::FrozenOffsets(PartitionedLog& log, ShardId group, group::StoredMap& map)
    : log_(log), group_(group), map_(log.context().member.state(), group, map) {}

Task<Result<std::shared_ptr<FrozenOffsets>>> FrozenOffsets::freeze(PartitionedLog& log, ShardId group,
                                                                   Instant deadline) {
  const Error moved{ErrorCode::unavailable, "a coordinator of consumer groups has another leader"};
  group::LocalGroups& replicas = log.context().member.local_groups;
  if (!log.coordinator(group) || !co_await with_deadline(deadline, replicas.read_barrier(group))) co_return fail(moved);
  co_await replicas.between_entries(group);
  const std::shared_ptr<Coordinator> coordinator = log.coordinator(group);
  if (!coordinator || !coordinator->leads()) co_return fail(moved);
  co_return std::make_shared<FrozenOffsets>(log, group, *coordinator->stored_map());
}

Task<Result<Bytes>> FrozenOffsets::read_page(std::string from) {
  Result<Bytes> page;
  co_await in_slices([&] { page = encode_page(from); });
  co_return page;
}

Result<Bytes> FrozenOffsets::encode_page(const std::string& from) {
  TRY(const auto groups, stored_.groups(from, offset_page_groups));
  TRY_STATUS(map_.status());
  Bytes heads;
  std::string next;
  for (const StoredGroups::Group& group : groups) {
    if (heads.size() >= offset_page_bytes) break;
    next = group.id + '\0';
    const std::shared_ptr<Coordinator> coordinator = log_.coordinator(group_);
    if (!coordinator || !coordinator->expired(group)) TRY_STATUS(add_heads(group, heads));
  }
  Bytes page;
  ByteWriter(page).sized(next);
  return page + heads;
}

Status FrozenOffsets::add_heads(const StoredGroups::Group& group, Bytes& heads) {
  TRY(const std::vector<GroupOffset> offsets, stored_.offsets(group.id));
  TRY_STATUS(map_.status());
  std::vector<TopicOffsets> topics;
  for (const GroupOffset& each : offsets) {
    const Topic* topic = log_.topics().find(each.topic);
    if (topic == nullptr) continue;
    if (topics.empty() || topics.back().name != topic->name) topics.push_back({topic->name, {}});
    topics.back().partitions.push_back({.index = each.partition, .offset = each.offset, .metadata = each.metadata});
  }
  ByteWriter out(heads);
  for (const TopicOffsets& topic : topics) {
    out.sized(topic.name);
    out.sized(encode_commit(group.id, group.is_share(), topic));
  }
  spend_work(1 + offsets.size());
  return {};
}

Task<Status> save_offset_pages(std::function<Task<Result<Bytes>>(std::string from)> read_page, BackupWriter& out) {
  for (std::string from;;) {
    CO_TRY(const Bytes page, co_await read_page(from));
    ByteReader in(page);
    from = in.sized();
    while (!in.at_end() && !in.failed()) {
      const BytesView topic = in.sized();
      CO_TRY_STATUS(co_await out.add(topic, in.sized()));
    }
    if (in.failed()) co_return fail(ErrorCode::corrupt, "a page of the offsets of consumer groups is malformed");
    if (from.empty()) co_return Status();
  }
}

}  // namespace asterism::log
