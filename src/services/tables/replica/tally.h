// Counts the answers of replicas, and says why a request failed.
#pragma once

#include <algorithm>

#include "engine/runtime/channel.h"
#include "services/tables/replica/routing.h"

namespace asterism::tables {

/// Counts the answers that a request waits for. Shared by the waiting request and the tasks that talk to replicas,
/// some of which end after it.
struct Tally {
  struct Quota : Quorum {
    uint32_t received = 0, outstanding = 0;

    bool counts(NodeId node) const { return std::ranges::find(nodes, node) != nodes.end(); }
    bool reached() const { return received >= required; }
  };
  boost::container::small_vector<Quota, 2> quotas;
  std::vector<NodeId> failed, full;
  uint32_t outstanding = 0, timeouts = 0;
  bool wrong_epoch = false, overloaded = false, gone = false;
  WaitQueue changed;

  /// At least so many of each quorum, whatever the level says.
  void expect(const Requirement& requirement, uint32_t least = 0) {
    for (const Quorum& quorum : requirement.quorums)
      quotas.push_back({{quorum.nodes, std::max(quorum.required, least)}});
  }
  void asked(NodeId node) {
    ++outstanding;
    for (Quota& quota : quotas) quota.outstanding += quota.counts(node);
  }
  void answered(NodeId node, bool well) {
    --outstanding;
    for (Quota& quota : quotas) {
      if (!quota.counts(node)) continue;
      --quota.outstanding;
      quota.received += well;
    }
  }
  bool reached() const { return std::ranges::all_of(quotas, &Quota::reached); }
  bool hopeless() const {
    return std::ranges::any_of(quotas,
                               [](const Quota& quota) { return quota.received + quota.outstanding < quota.required; });
  }
  /// The first that was not reached.
  const Quota& missed() const {
    const auto found = std::ranges::find(quotas, false, &Quota::reached);
    return found != quotas.end() ? *found : quotas.back();
  }
  void count_error(NodeId node, const Error& error);
  RequestFailure describe(Consistency consistency, const ClusterState& cluster) const;
};

RequestFailure failure(RequestFailure::Kind kind, std::string message);
RequestFailure failure_of(const Error& error);
RequestFailure too_large(size_t mutation_bytes, size_t limit);
RequestFailure too_many_requests();
/// The failure `unavailable`, if a quorum has too few replicas that are up.
std::optional<RequestFailure> too_few_up(const Requirement& requirement, Consistency consistency,
                                         const Liveness& liveness);
/// Replaces the kinds which tell the client that nothing was done.
void something_done(RequestFailure& failed);
/// "on n1, n2 the disk is full"
std::string full_disks(std::vector<NodeId> nodes, const ClusterState& cluster);

}  // namespace asterism::tables
