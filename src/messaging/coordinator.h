// Coordinates the consumer groups of one consensus group: its leader answers their members, and stores what they must
// not lose.
#pragma once

#include <memory>

#include "gateway/service.h"
#include "messaging/stored_groups.h"
#include "messaging/topics.h"
#include "runtime/one_shot.h"

namespace asterism::messaging {

/// Used by one core. Quiet where none of its groups has members.
class Coordinator final : public raft::StateMachine {
 public:
  /// How many there are. Each consumer group belongs to one, by the hash of its id.
  static constexpr uint32_t count = 8;
  /// Of all its groups together, in memory; a snapshot takes less. Beyond it, members and offsets are refused.
  static constexpr size_t bytes_max = 32 << 20;
  static constexpr size_t id_bytes_max = 255;
  static constexpr size_t metadata_bytes_max = 4096;  // beside an offset
  /// A group without members is forgotten so long after its last member left or its last offset came.
  static constexpr Duration kept_for = std::chrono::days(7);

  /// Both must outlive it.
  Coordinator(ShardId group, ServiceContext& context, const Topics& topics);

  // Errors of all that follow: not_coordinator, coordinator_loading, invalid_group_id, and those of the group
  // (consumer_group.h).

  /// Completes when the next generation begins.
  Task<kafka::JoinGroupResponse> join(kafka::JoinGroupRequest request, ConsumerGroup::Joining by);
  /// Completes when the leader of the generation has sent the assignments, and they are stored.
  Task<kafka::SyncGroupResponse> sync(kafka::SyncGroupRequest request);
  Task<LogError> heartbeat(kafka::HeartbeatRequest request);
  Task<kafka::LeaveGroupResponse> leave(kafka::LeaveGroupRequest request);

  // Also, for each offset: unknown_partition, offset_metadata_too_large, offset_rejected,
  // topic_subscribed.

  Task<kafka::OffsetCommitResponse> commit(kafka::OffsetCommitRequest request);
  Task<kafka::OffsetFetchResponse::Group> offsets(kafka::OffsetFetchRequest::Group asked);
  Task<kafka::OffsetDeleteResponse> forget(kafka::OffsetDeleteRequest request);

  Task<kafka::DescribeGroupsResponse::Group> describe(std::string id);
  Task<LogError> list(std::vector<kafka::ListGroupsResponse::Group>& found);
  /// Also: unknown_group, group_not_empty.
  Task<LogError> erase(std::string id);

  bool leads() const { return context_.member.host.is_leader(group_); }

  // raft::StateMachine
  Result<Bytes> apply(const raft::Entry& entry) override;
  Bytes snapshot() const override { return stored_.snapshot(); }
  Status restore(BytesView snapshot) override { return stored_.restore(snapshot); }

 private:
  /// A group that has members, or whose latest step is not stored yet.
  struct Live {
    Live(std::string group_id, Generation stored, Executor& executor)
        : id(group_id), group(std::move(group_id), std::move(stored), executor.now()), timer(executor) {}
    const std::string id;
    ConsumerGroup group;
    size_t bytes = 0;
    Timer timer;
    Instant armed_for = Instant::never();
    ConsumerGroup::Output held;  // answers that leave when all is stored
    bool storing = false;
  };

  Task<LogError> become_ready(std::string_view id);
  void step_down();
  void wait_for_answers();
  Live& live(const std::string& id);
  /// Null also where it expired.
  const StoredGroups::Group* find_stored(std::string_view id) const;
  bool expired(std::string_view id, const StoredGroups::Group& group) const;
  void carry_out(Live& live);
  void give(ConsumerGroup::Output answers);
  Task<void> store(std::string id, raft::Term term);
  Task<LogError> propose(GroupChange change);
  bool has_room(size_t bytes) const { return stored_.bytes() + live_bytes_ + proposed_bytes_ + bytes <= bytes_max; }
  Task<void> tidy();
  int64_t wall_ms() const { return context_.clock.wall_now().us / 1000; }
  Instant now() const { return context_.executor.now(); }

  const ShardId group_;
  ServiceContext& context_;
  const Topics& topics_;
  StoredGroups stored_;

  // While it leads.
  raft::Term ready_in_;  // everything of earlier terms is applied
  std::map<std::string, std::unique_ptr<Live>, std::less<>> live_;
  size_t live_bytes_ = 0;
  uint64_t next_ticket_ = 0;
  std::map<uint64_t, OneShot<kafka::JoinGroupResponse>::Sender> joins_;
  std::map<uint64_t, OneShot<kafka::SyncGroupResponse>::Sender> syncs_;
  size_t proposed_bytes_ = 0;  // of changes that are under way
  Timer leader_check_;         // while requests wait
  Instant tidy_at_;
  TaskGroup tasks_;
};

}  // namespace asterism::messaging
