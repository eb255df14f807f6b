// The registry as a consensus group, reached from any node. Its leader gives applications to nodes, and takes them from
// nodes whose lease has expired.
#pragma once

#include "front/groups/service_group.h"
#include "services/applications/registry.h"

namespace asterism::applications {

/// Made before the metadata log is replayed. Used by one core.
class RegistryGroup {
 public:
  /// Has all groups drop the objects with this Record::objects_id.
  using DropObjects = std::function<Task<Status>(uint64_t objects_id, Instant deadline)>;

  RegistryGroup(Member& member, DropObjects drop_objects);

  /// Only a deployment creates the group. Commands with the same id are applied once. The nodes that are up know of an
  /// operator's change of an application with objects when it returns. Errors: those of Registry::apply
  /// and ServiceGroup::propose.
  Task<Result<Record>> propose(Command command, Instant deadline, std::optional<group::CommandId> id = {});
  /// The two commands whose outcome is no Record must be passed as their own types.
  Task<Result<Renewal>> propose(command::Renew renew, Instant deadline);
  Task<Status> propose(command::Write write, Instant deadline);

  /// Queries are linearizable. Errors: those of Registry::answer and ServiceGroup::query.
  Task<Result<RecordList>> ask(query::List list, Instant deadline);
  Task<Result<Record>> ask(query::Find find, Instant deadline);
  Task<Result<StoredRelease>> ask(query::Code code, Instant deadline);
  Task<Result<StateValue>> ask(query::Read read, Instant deadline);
  Task<Result<StateKeys>> ask(query::Keys keys, Instant deadline);
  Task<Result<StateEntries>> ask(query::Entries entries, Instant deadline);

  Task<std::vector<std::string>> verify(Instant deadline) { return group_.verify(deadline); }
  ServiceGroup& group() { return group_; }
  void stop();
  uint64_t takeovers() const { return takeovers_; }

 private:
  class Machine;
  /// A holder's count of renewals, and when this replica first saw that count.
  struct Seen {
    uint64_t renewals = 0;
    Instant since;
  };

  std::shared_ptr<group::StoredMachine> open(StateStore& store, ShardId id);
  Task<Result<bool>> exists(Instant deadline);
  Task<Result<Term>> send_command(Command command, Instant deadline, std::optional<group::CommandId> id = {});
  Task<Result<Term>> send_query(Query query, Instant deadline);
  Task<void> drop_objects(uint64_t objects_id);
  Task<void> watch();
  void look(const Registry& registry, const std::vector<Record>& records);
  Duration patience_with(NodeId holder) const;
  void judge(const Record& record, const std::vector<Record>& records);
  Task<void> assign(Record record, uint64_t renewals, std::vector<NodeId> candidates);
  Task<void> move_home(Record record);
  std::vector<NodeId> candidates(const Record& record, const std::vector<Record>& records) const;

  Member& member_;
  const DropObjects drop_objects_;
  ServiceGroup group_;
  bool watching_ = false, is_dropping_ = false;
  std::map<NodeId, Seen> seen_;
  std::map<NodeId, Instant> up_since_;  // of homes that applications wait to return to
  /// The applications whose assignment or move home is in flight, each with the node that is to get it.
  std::map<std::string, NodeId> deciding_;
  std::map<NodeId, Instant> refused_;  // when each node last failed to take an offer
  uint64_t takeovers_ = 0;
  TaskGroup tasks_;
};

}  // namespace asterism::applications
