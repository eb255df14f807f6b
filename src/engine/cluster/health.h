// Problems of a cluster in an operator's words, from one member's metadata and liveness. Asks no other node.
#pragma once

#include "engine/cluster/member.h"

namespace asterism {

struct StuckGroup;

/// What a problem tells an operator to run for a group that is stuck.
inline constexpr const char* recover_command = "asterism recover --lose-data";

struct Problem {
  std::string service, what;
  bool lost = false;  // data of which no copy is left; otherwise a warning
  /// Replicas that are still to be made. A membership change is done when no problem has any.
  uint64_t missing = 0;
};

/// The data that a scope of shards or groups holds.
struct ScopeName {
  std::string service, name;  // "log", "topic orders"
  auto operator<=>(const ScopeName&) const = default;
};

class Health {
 public:
  /// `names`: by scope. The member must outlive it.
  Health(const Member& member, std::map<std::string, ScopeName> names)
      : member_(member), cluster_(member.cluster), names_(std::move(names)) {}

  ScopeName name_of(const std::string& scope) const;
  /// The names of ten of the scopes, and the number of the others.
  std::string list(const std::set<std::string>& scopes) const;
  bool metadata_has_majority() const;
  /// One for the metadata and for each service that has data without a majority of replicas up.
  std::vector<Problem> lost_majorities() const;
  /// Whether the metadata log's voters are those of wanted_voters(), and that is committed.
  bool voters_are_complete() const;
  Problem describe(const StuckGroup& stuck) const;
  /// Why the membership change cannot end; empty if it makes progress, or there is none.
  std::string change_waits_for() const;
  /// The same for shards that move without a change, after ALTER KEYSPACE.
  std::string moves_wait_for() const;
  /// The data of which acknowledged writes may be on no other nodes than this one and those declared dead; or empty.
  std::string lost_without(const std::set<NodeId>& nodes) const;

 private:
  bool has_majority(const std::vector<NodeId>& nodes) const;
  std::vector<NodeId> down(std::vector<NodeId> nodes) const;
  std::string are_down(const std::set<NodeId>& nodes) const;
  std::vector<NodeId> missed_by(const Shard& shard, const MemberChange& change) const;
  std::string way_out(const MemberChange& change, const std::set<NodeId>& needed) const;

  const Member& member_;
  const ClusterState& cluster_;
  const std::map<std::string, ScopeName> names_;
};

}  // namespace asterism
