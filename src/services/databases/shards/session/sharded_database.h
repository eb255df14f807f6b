// What the sessions of one node with a sharded database share: its layout, the holds of splits, and the load.
// See docs/internals/database-shards.md#the-layout.
#pragma once

#include "engine/group/key_sampler.h"
#include "services/databases/proxy/gateway.h"
#include "services/databases/shards/routing/layout.h"
#include "services/databases/shards/routing/shard_gate.h"

namespace asterism::databases::shards {

class ShardedDatabase {
 public:
  using LayoutView = std::shared_ptr<const Layout>;

  /// The references must outlive this object.
  ShardedDatabase(const ServiceContext& service, Groups& groups, Gateway& entrance, Directory::Entry first_shard)
      : context(service), gateway(entrance), first(std::move(first_shard)), groups_(groups) {}
  void stop() { releasing_.cancel(); }

  const std::string& name() const { return first.shard().database(); }
  /// Runs SQL on the shard, as the node's superuser and in this database. The text may run twice.
  Task<Result<Bytes>> ask(size_t shard, std::string text, Duration limit) const;
  /// Returns the number of shards in the latest directory, which learns of a split some time after its cut.
  size_t listed_shards() const;

  /// Returns the layout, and waits while a change of the layout commits. Fails with SQL errors.
  Task<Result<LayoutView>> layout();
  /// Returns null after forget_layout(), until the layout is read again.
  const LayoutView& known_layout() const { return layout_; }
  void forget_layout();
  struct Age {
    uint64_t version = 0, shards = 0;
  };
  /// Forgets a layout that is older than what a shard has, also one that is being read.
  void expect_layout(Age least);
  /// Makes all nodes forget the layout, or else ends their sessions with the shards. The caller's transaction must have
  /// sealed the change on the servers of `primaries`. Fails with SQL errors.
  Task<Status> announce_change(std::vector<NodeId> primaries) const;

  /// Carries out one stage of a split's hold on a shard, and returns whether the stage is reached.
  Task<bool> hold(proto::ShardHold request);
  void leave(ShardGate::Use& use);

  group::KeySampler& load_of(size_t shard) { return loads_[shard]; }
  proto::ShardLoads loads() const;

  const ServiceContext& context;
  Gateway& gateway;
  const Directory::Entry first;
  /// Maps each user to the number of shards that have the user's role.
  std::map<std::string, size_t> introduced_users;
  ShardGate gate;
  WaitQueue gate_changed;

 private:
  static constexpr uint64_t sampled_one_in = 4;

  Task<Result<Layout>> read_layout() const;
  Task<void> open_after_hold();

  Groups& groups_;
  LayoutView layout_;
  uint64_t forgotten_ = 0;  // how often the layout was forgotten
  Age expected_;
  Semaphore reading_{1};
  uint64_t hold_id_ = 0;  // the id of the latest hold
  std::vector<group::KeySampler> loads_{shards_max, group::KeySampler(sampled_one_in)};
  TaskGroup releasing_{context.executor};
};

}  // namespace asterism::databases::shards
