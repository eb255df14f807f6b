// The one consensus group of a service: created at its first use, and reached from any node.
#pragma once

#include "engine/cluster/member.h"
#include "engine/storage/frozen_map.h"

namespace asterism {

/// A section of the metadata log remembers which group it is. Made between Member::open() and Member::start(). Used by
/// one core.
class ServiceGroup final : public MetadataSection {
 public:
  static constexpr uint32_t replicas = 3;

  /// All of it is stored, and never changes once it is released.
  struct Options {
    std::string section;
    /// A word that no other service uses, a slash, and any name.
    std::string scope;
    /// Made on the disk of each node that has a replica: see ServiceDescriptor::data_folder.
    std::string folder;
    /// The section's one command, and the bytes that precede the group's id in its snapshots.
    Bytes create_command = "\1", snapshot_prefix = "\1";
  };
  /// Makes the state machine of this node's replica.
  using MakeMachine = std::function<std::shared_ptr<group::StoredMachine>(StateStore& store, ShardId group)>;
  /// Called on the leader, when machine() has applied all that was acknowledged before the query.
  using Answer = std::function<Task<Result<Bytes>>(Bytes question)>;

  ServiceGroup(Member& member, Options options, MakeMachine make, Answer answer);

  /// 0 before its first use.
  ShardId id() const { return id_; }
  bool is_leader() const { return machine_ && member_.local_groups.is_leader(id_); }
  /// Null if this node has no replica.
  template <class Machine>
  std::shared_ptr<Machine> machine() const {
    return std::static_pointer_cast<Machine>(machine_);
  }

  /// Creates the group unless it exists; propose() and query() do so too. Errors: unsupported (the feature level), and
  /// those of MetadataService::propose.
  Task<Status> create(Instant deadline);
  /// Applies a command once, and returns its outcome; with an id also if a client retries at another node. Errors: the
  /// command's own; timeout: it may or may not take effect.
  Task<Result<Bytes>> propose(Bytes command, Instant deadline, std::optional<group::CommandId> id = {});
  /// A linearizable read. Errors: those of the answer; timeout.
  Task<Result<Bytes>> query(Bytes question, Instant deadline);
  /// The differences between the replicas, in words.
  Task<std::vector<std::string>> verify(Instant deadline);

  // For backups.

  using Pairs = std::vector<std::pair<Bytes, Bytes>>;
  /// On the leader: the map with all that was acknowledged. Errors: not_leader, unavailable, timeout.
  Task<Result<std::unique_ptr<FrozenMap>>> freeze();
  /// Puts keys into the map of a machine that keeps nothing of it in memory. Errors: those of propose().
  Task<Status> put(Pairs pairs);
  /// Replaces the whole map by what `next` gives, until that is empty. Commands and queries fail meanwhile, and after
  /// an error until another call succeeds. Errors: those of `next`, propose() and the machine's load().
  Task<Status> replace_map(std::function<Task<Result<Pairs>>()> next);

  Result<Bytes> apply(uint64_t index, BytesView command) override;
  Bytes snapshot() const override;
  Status restore(BytesView snapshot) override;

 private:
  Task<void> make_folder();
  Task<Result<Bytes>> propose_restore(group::RestoreCommand command);

  Member& member_;
  const Options options_;
  const std::string kind_;
  ShardId id_;
  std::shared_ptr<group::StoredMachine> machine_;
  TaskGroup tasks_;
};

}  // namespace asterism
