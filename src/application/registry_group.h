// The registry as a consensus group, reached from any node. Its leader gives applications to nodes, and takes them from
// nodes whose lease has expired.
#pragma once

#include "application/registry.h"
#include "cluster/service_group.h"

namespace asterism::application {

/// Made before the metadata log is replayed. Used by one core.
class RegistryGroup {
 public:
  explicit RegistryGroup(Member& member);

  /// Errors: those of Registry::apply and ServiceGroup::propose. Only `deploy` creates the group. Commands with
  /// the same id are applied once.
  Task<Result<Term>> propose(Request command, Instant deadline, std::optional<raft::CommandId> id = {});
  /// Linearizable. Errors: likewise.
  Task<Result<Term>> ask(Request question, Instant deadline);
  Task<std::vector<std::string>> verify(Instant deadline) { return group_.verify(deadline); }
  void stop();
  uint64_t takeovers() const { return takeovers_; }

 private:
  class Machine;
  struct Seen {
    uint64_t renewals = 0;
    Instant since;
  };

  std::shared_ptr<raft::StoredMachine> open(StateStore& store, ShardId id);
  Task<Result<bool>> exists(Instant deadline);
  Task<void> watch();
  void look(const Registry& registry, const std::vector<Record>& records);
  void judge(const Record& record, const std::vector<Record>& records);
  Task<void> assign(Record record, uint64_t renewals, std::vector<NodeId> candidates);
  Task<void> move_home(Record record);
  std::vector<NodeId> candidates(const Record& record, const std::vector<Record>& records) const;

  Member& member_;
  ServiceGroup group_;
  bool watching_ = false;
  std::map<NodeId, Seen> seen_;
  std::map<NodeId, Instant> up_since_;
  std::set<std::string> deciding_;
  uint64_t takeovers_ = 0;
  TaskGroup tasks_;
};

}  // namespace asterism::application
