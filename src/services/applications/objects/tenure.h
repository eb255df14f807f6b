// Runs the objects of one group while this node leads that group. See docs/internals/objects.md for the lease.
#pragma once

#include "services/applications/objects/host.h"

namespace asterism::applications::objects {

/// The arguments must outlive it, and it must outlive its tasks.
class Tenure {
 public:
  Tenure(HostParts& parts, Definitions& definitions, uint32_t group);

  /// Claims the group if need be. Errors: not_started(), and those of Call.
  Task<Result<Term>> call(Call call, Instant deadline);
  /// Lets the running calls end, and stops all objects. Succeeds if neither this epoch's objects nor earlier ones run
  /// anywhere any more.
  Task<Status> give_up(uint64_t epoch);
  /// If this node leads the group, it stops the objects as give_up() does, and lets the group split.
  void make_way_for_split();
  size_t loaded_objects() const;

 private:
  Task<Status> hand_to_host(Call& call, OneShot<Term>& outcome);
  Result<ObjectHost*> host_for(const std::shared_ptr<const Definition>& definition);
  void want();
  Task<void> keep();
  Task<Status> claim();
  Task<void> renew();
  Task<void> release();
  Task<void> follow_definitions();
  void tidy();
  void end();
  Task<Status> wait_for_hosts();
  bool keeps_claimed_objects() const;  // a planted bug
  Instant now() const { return tasks_.executor().now(); }

  HostParts& parts_;
  Definitions& definitions_;
  const uint32_t group_;
  WaitQueue news_;
  /// Set once the previous holder's objects have stopped. Hosts exist only with it.
  std::optional<Claim> claim_;
  Instant lease_end_{};
  uint64_t ended_epoch_ = 0;  // of the latest `claim_`
  uint64_t hosts_made_ = 0;   // in this epoch
  Instant wanted_at_{};       // by a call or a split
  bool is_kept_ = false, is_following_ = false, split_waits_ = false;
  uint64_t leaving_epoch_ = 0;                                // another node has asked for it
  std::map<std::string, std::unique_ptr<ObjectHost>> hosts_;  // by application
  TaskGroup tasks_;
};

}  // namespace asterism::applications::objects
