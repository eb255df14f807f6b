// The many consensus groups of a service: found by key, each created at its first use, and reached from any node.
// See docs/internals/group-sets.md.
#pragma once

#include "engine/cluster/health.h"
#include "engine/cluster/member.h"
#include "front/groups/group_machine.h"

namespace asterism {

/// Groups are named by their numbers, from 0. Made between Member::open() and Member::start(), and destroyed after
/// Member::stop() and after the tasks that it has returned. Used by one core.
class GroupSet {
 public:
  static constexpr uint32_t replicas = 3;
  static constexpr size_t subjects_max = 1024;

  struct Options {
    // These never change once they are released.

    /// Names its section of the metadata log and the scope of its groups: a word that no other service uses.
    std::string name;
    /// Made on the disk of each node that has a replica: see ServiceDescriptor::data_folder.
    std::string folder;
    /// Up to group_set::groups_max. The set refuses all calls if another number is stored.
    uint32_t groups = 0;
    /// One of the service's own range: see "Adding a service" in docs/internals/architecture.md.
    RpcMethod rpc_method = 0;
    /// See group_on().
    bool has_node_groups = false;
    /// So many of the groups, the last ones, split as the cluster grows (docs/internals/group-splits.md).
    uint32_t splitting = 0;
    /// So many numbers follow `groups`. No key belongs to them: the service chooses them. Not together with the two
    /// options above.
    uint32_t further = 0;

    /// Once one of these is in use, they split until count() is at least this.
    uint32_t groups_least = 0;
    /// Called when count() has risen, and existing() so names further groups. May be empty.
    std::function<void()> on_growth{};

    // These bound the memory of one node.

    /// Of the commands that have no outcome yet, by group_set::weight_of.
    uint64_t pending_bytes_max = 32 << 20;
    /// Of all queries that wait, together.
    uint64_t waiting_subjects_max = 65'536;
  };
  using Target = group_set::Target;
  /// Makes the state machine of a replica on this node.
  using MakeMachine = std::function<std::shared_ptr<GroupMachine>(const GroupMachine::Context&)>;
  template <class Machine>
  static std::shared_ptr<GroupMachine> make_machine(const GroupMachine::Context& context) {
    return std::make_shared<Machine>(context);
  }

  GroupSet(Member& member, Options options, MakeMachine make);
  ~GroupSet();

  /// Without added groups, which group_of() does not know either.
  uint32_t size() const;
  uint32_t group_of(BytesView key) const { return group_set::group_of(key, size()); }
  /// With `has_node_groups`: one more group for each node, which no key belongs to. Its only replica lies on that node,
  /// so it works while the node is cut off. It moves to another one when the node leaves.
  uint32_t group_on(NodeId node) const { return size() + node.value; }
  const group_set::Splits& splits() const;
  /// Of the groups that split, as far as this node knows. It only rises.
  uint32_t count() const;
  uint32_t owner_of(uint32_t place) const { return splits().number_of(splits().owner_of(place, count())); }
  /// By count(). 0 for a group that never splits.
  uint32_t depth_of(uint32_t group) const;
  /// Splits groups until count() is at least this, which is at most Splits::places(). Errors: unsupported, timeout.
  Task<Status> grow_to(uint32_t count, Instant deadline);
  /// A warning if a split waits for room on a disk, or has waited long for its cut.
  Task<std::vector<Problem>> problems();
  /// The groups that were used so far, as far as this node knows.
  std::vector<uint32_t> existing() const;
  /// In the metadata, which knows its leader. 0 before its first use.
  ShardId id(uint32_t group) const;
  bool is_leader(uint32_t group) const;
  /// Null if this node has no replica. Its state may be stale. It must not be used after a co_await. Of one
  /// that gives way, see group::StateMachine::gives_way().
  std::shared_ptr<GroupMachine> machine(uint32_t group) const;

  /// Applies a command once, and returns its outcome. The command is queued by this call, before the task is awaited:
  /// this node's commands to one group take effect in the order of the calls, also across a split. Errors: the
  /// command's own; invalid_argument (no such group), too_large, overloaded, unsupported (the feature level, or the
  /// number of groups): nothing was done, unless it is the outcome that is too large; timeout, also for an expired
  /// session: the command takes effect before all later ones, or never. The same holds if the task is destroyed.
  Task<Result<Bytes>> propose(Target target, Bytes command, Instant deadline);
  /// A linearizable read: it sees every command whose outcome was returned before. None where the machine has no answer
  /// yet. Errors: the answer's own; invalid_argument, too_large, unsupported, timeout.
  Task<Result<std::optional<Bytes>>> query(Target target, Bytes question, Instant deadline);
  /// A linearizable read without a question, which works only where this node leads the group. `reader` may give way,
  /// and the task need not. Errors, after which the caller drops what was read and uses query(): not_leader, timeout,
  /// and those of group::LocalGroups.
  using Reader = std::function<void(const GroupMachine&)>;
  Task<Status> read_here(Target target, Reader reader, Instant deadline);
  /// As query(), but while the machine has no answer, asks again whenever it notifies one of the subjects, of which
  /// there are 1 to subjects_max. None at the deadline. Errors also: overloaded; timeout only if no leader ever
  /// replied. The first query has a second at least, so a deadline of now means to ask once.
  Task<Result<std::optional<Bytes>>> wait(Target target, Bytes question, std::vector<Bytes> subjects, Instant deadline);
  /// Waits until the commands that the group has handed over before this call have taken effect in their targets, as
  /// far as `is_awaited` chooses these. Errors: invalid_argument, unsupported, timeout.
  Task<Status> await_hand_overs(uint32_t group, std::function<bool(uint32_t target)> is_awaited, Instant deadline);
  /// The differences between the replicas of each group, in words.
  Task<std::vector<std::string>> verify(Instant deadline);

 private:
  struct Parts;
  Status check(uint32_t group, std::string_view what, BytesView message) const;
  /// Where a question goes by count(). Errors: wrong_epoch.
  Result<uint32_t> resolve(const Target& target) const;
  Task<Result<std::optional<Bytes>>> wait_in(Target unsplit, const Bytes& question, const std::vector<Bytes>& subjects,
                                             Instant deadline);

  std::unique_ptr<Parts> parts_;
};

}  // namespace asterism
