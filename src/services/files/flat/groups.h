// Access from any node to the groups over which the keys of all flat buckets are hashed.
#pragma once

#include "front/groups/group_set.h"
#include "services/files/cluster/cluster_files.h"
#include "services/files/flat/objects.h"

namespace asterism::flat {

inline constexpr const char* groups_name = "buckets";

/// Group g is owner g + 1 of pieces. Errors of all calls: those of GroupSet. Used by one core.
class Groups final : public FurtherOwners {
 public:
  using Step = files::proto::Step;
  using Question = files::proto::Question;

  /// Stored data depends on the count. With 3, 6, 9 or 18 nodes, each leads equally many groups; a listing asks all.
  static constexpr uint32_t count = 18;

  /// `files` must outlive this object.
  explicit Groups(ClusterFiles& files);

  uint32_t owner_of(uint64_t bucket, BytesView key) const;
  /// Returns null unless this node leads that owner. The pointer must not be used after a co_await.
  const Objects* led(uint32_t owner) const;
  /// Both calls go to all owners, and return one answer for each, in the owners' order.
  Task<Result<std::vector<Answer>>> take_in_all(Step step);
  Task<Result<std::vector<Answer>>> ask_all(Question question);
  /// A page of keys, versions or uploads.
  Task<Result<Answer>> list(ObjectQuestion query);
  /// Completes when a replica on this node has applied a command with events since the last call completed.
  Task<Status> await_events();
  Task<std::vector<std::string>> verify(Instant until);

  uint32_t owner_count() const override { return count; }
  ShardId group_of_owner(uint32_t owner) const override { return set_.id(owner - 1); }
  const PieceRecords* led_records(uint32_t owner) const override;
  const PieceRecords* local_records(uint32_t owner) const override;
  Task<Result<Answer>> take(uint32_t owner, Step step) override;
  Task<Result<Answer>> ask(uint32_t owner, Question question) override;

 private:
  Instant deadline() const { return files_.context().executor.now() + NamesClient::patience; }
  Task<Result<std::vector<Answer>>> call_all(std::function<Task<Result<Answer>>(uint32_t owner)> call);

  ClusterFiles& files_;
  bool has_new_events_ = false;
  WaitQueue new_events_;
  GroupSet set_;
};

}  // namespace asterism::flat
