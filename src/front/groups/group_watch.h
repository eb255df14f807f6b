// Follows the changes of one group of a GroupSet for the queries that wait on this node. Internal to GroupSet.
#pragma once

#include "front/groups/group_caller.h"

namespace asterism::group_set {

/// Keeps one request for changes at the leader, however many queries wait, and none while no query does. Used by one
/// core.
class Watch {
 public:
  /// Misses no change that is committed while it exists, so it is created before the question is asked. It may also be
  /// woken without a change.
  class Subscription {
   public:
    /// The watch must outlive it.
    Subscription(Watch& watch, std::span<const Bytes> subjects);
    Subscription(const Subscription&) = delete;
    ~Subscription();

    /// Completes when a subject has changed since it last completed. Never fails.
    Task<Status> changed();

   private:
    friend class Watch;
    void wake();

    Watch& watch_;
    std::vector<std::multimap<uint64_t, Subscription*>::iterator> places_;
    bool changed_ = false;
    WaitQueue waiting_;
  };

  /// The caller must outlive it.
  Watch(Executor& executor, Caller& caller, uint32_t group) : caller_(caller), group_(group), tasks_(executor) {}
  ~Watch() { ASSERT(subscriptions_.empty()); }

 private:
  Task<void> run();
  void wake(const Reply& reply);

  Caller& caller_;
  const uint32_t group_;
  uint64_t index_ = 0;                                    // the changes up to here have woken their subscriptions
  std::multimap<uint64_t, Subscription*> subscriptions_;  // by the hashes of their subjects
  TaskGroup tasks_;                                       // run(), while there are subscriptions
};

}  // namespace asterism::group_set
