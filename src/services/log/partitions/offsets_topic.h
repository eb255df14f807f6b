// The topic __consumer_offsets: a copy of the committed offsets for lag monitors, in Kafka's format.
#pragma once

#include "services/log/partitions/neighbour_topics.h"

namespace asterism::log {

/// Creates it unless it exists, with one partition for each coordinator. Errors: those of PartitionedLog::create().
Task<Status> create_offsets_topic(PartitionedLog& log, Instant deadline);

/// While the topic exists, it appends the offsets of the coordinators that this node leads: all of them when it begins,
/// and then those that change. Commits never wait for it.
class OffsetsPublisher {
 public:
  /// Both must outlive it.
  OffsetsPublisher(PartitionedLog& log, NeighbourTopics& leaders);

 private:
  /// One coordinator, and its partition of the topic.
  struct Feed {
    std::shared_ptr<Coordinator> coordinator;
    ShardId partition;
    std::vector<kafka::Record> unsent{};
  };

  Task<void> run();
  Task<Status> publish(Feed feed);
  Task<Status> publish_all(Feed& feed);
  Task<Status> publish_group(Feed& feed, StoredGroups::Group group);
  Task<Status> publish_changes(Feed& feed, const ChangedOffsets& changed);
  Task<Status> delete_outdated(Feed& feed);
  Task<Status> add(Feed& feed, Bytes key, std::optional<Bytes> value);
  Task<Status> send(Feed& feed);

  PartitionedLog& log_;
  NeighbourTopics& leaders_;
  Uuid topic_id_;  // of the last round
  TaskGroup tasks_;
};

}  // namespace asterism::log
