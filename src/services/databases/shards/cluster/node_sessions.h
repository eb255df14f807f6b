// Sessions of the node's superuser with the primaries of shards, on any node.
#pragma once

#include "services/databases/proxy/sessions.h"

namespace asterism::databases::shards {

/// The links end when this object is destroyed.
class NodeSessions {
 public:
  /// The references must outlive this object.
  NodeSessions(Executor& executor, Groups& groups, Sessions& sessions)
      : groups_(groups), sessions_(sessions), relaying_(executor) {}

  /// Logs in to the shard's database. Values are printed and read in one format, whatever the database's owner has set.
  /// `node` receives the primary's node.
  Task<Result<std::unique_ptr<Link>>> log_in(Directory::Entry shard, NodeId* node = nullptr) {
    return open(std::move(shard), node, false);
  }
  /// Like log_in(), but answers wait until the instance's group has stored the session's changes to replication slots.
  Task<Result<std::unique_ptr<Link>>> log_in_for_slots(Directory::Entry shard) {
    return open(std::move(shard), nullptr, true);
  }

 private:
  Task<Result<std::unique_ptr<Link>>> open(Directory::Entry shard, NodeId* node, bool handles_slots);

  Groups& groups_;
  Sessions& sessions_;
  TaskGroup relaying_;
};

}  // namespace asterism::databases::shards
