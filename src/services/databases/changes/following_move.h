// One attempt of `db move --follow` on the target's primary. It lasts from the step FOLLOW to the end of CATCH_UP.
#pragma once

#include "services/databases/changes/logical_copy.h"
#include "services/databases/proxy/source_socket.h"

namespace asterism::databases {

/// Returns the name of the move's slot, publication and subscription, which is also its sessions' application_name.
std::string copy_name_of(const Change& change);
/// Drops the move's subscription on the target's primary, so that the unfinished copy can be dropped.
Task<Status> drop_move_subscription(Catalog& catalog, const Change& change);
/// Removes the move's slots and publications. Call it on the source's primary.
Task<Status> unpublish_move(Catalog& catalog, const Change& change);

class FollowingMove {
 public:
  /// The references must outlive this object.
  FollowingMove(std::shared_ptr<ServerRun> target, InstanceGroup& source, Sessions& sessions, Change change);

  // follow() and catch_up() fail with wrong_epoch if the source's primary has changed, since that loses the slot.
  /// Copies the database, which the target must lack. Completes when the copy lags little.
  Task<Status> follow() { return unless_source_fails_over(copy_and_follow()); }
  /// Completes when the copy is complete. The source must have no sessions.
  Task<Status> catch_up() { return unless_source_fails_over(finish_copy()); }

  bool is_of(const ServerRun& run, const Change& change) const {
    return &run == target_.get() && change.id() == change_.id();
  }

 private:
  Task<Status> unless_source_fails_over(Task<Status> work);
  Task<Result<Instance>> serving_source();
  Task<Status> copy_and_follow();
  Task<Status> finish_copy();
  Task<Result<Bytes>> at_source(std::string text);
  Task<Result<Bytes>> at_target(std::string text);

  const std::shared_ptr<ServerRun> target_;
  InstanceGroup& source_;
  Sessions& sessions_;
  const Change change_;
  const logical::Subscription subscription_;
  std::optional<uint64_t> source_epoch_;  // the source's epoch when the attempt began
  std::unique_ptr<SourceSocket> socket_;
  std::unique_ptr<Link> source_link_;
  LogicalCopy copy_;
};

}  // namespace asterism::databases
