// Sends the events of flat buckets to their topics and queues, at least once. Each group's leader sends its events.
#pragma once

#include <set>

#include "front/service/discard_counter.h"
#include "services/files/s3/store.h"

namespace asterism::s3 {

/// Whether the user can send to what NotificationRule::topic names. Errors: those of TopicAccess and QueueAccess.
Task<Status> check_destination(ServiceContext& context, std::string user, std::string topic);

/// Used by one core.
class Notifier {
 public:
  /// A new leader begins to deliver within this time, and a lane that has failed is retried within it.
  static constexpr Duration look_every = 5s;

  /// The store must outlive the notifier.
  explicit Notifier(Store& store);

  void report(MetricsPage& page) const;
  /// Returns descriptions of the lanes that keep failing, from all leaders that answer.
  Task<std::set<std::string>> find_stuck();

 private:
  using Lane = std::tuple<uint32_t, uint64_t, std::string>;  // owner, bucket and topic
  struct Failure {
    Instant first, latest;
    std::string words;
  };

  Bytes own_stuck_lanes() const;
  Task<void> run();
  /// Delivers one batch of each lane. Sets `has_delivered` if any batch was delivered.
  Task<void> deliver_all(uint32_t owner, bool& has_delivered);
  Task<Status> deliver(uint32_t owner, const std::vector<flat::ObjectEvent>& events);
  /// Returns false if the bucket is gone, or its rules no longer name the topic.
  Task<bool> is_still_wanted(const flat::ObjectEvent& event);

  Store& store_;
  ServiceContext& context_;
  std::map<Lane, Failure> failures_;
  Instant next_warning_;
  uint64_t delivered_ = 0;
  DiscardCounter dropped_;
  TaskGroup tasks_;
};

}  // namespace asterism::s3
