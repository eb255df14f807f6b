// One transaction of a split on the first shard and on the source, while no router uses the source.
// See docs/internals/database-shards.md#holds.
#pragma once

#include "services/databases/shards/cluster/node_sessions.h"

namespace asterism::databases::shards {

/// An attempt of a split's step.
struct SplitAttempt {
  /// The directory's change must be a split. The references must outlive the attempt.
  SplitAttempt(const ServiceContext& service, Groups& all_groups, Sessions& sessions, const Directory& directory);

  const Directory::Entry& first() const { return shards.front(); }
  const Directory::Entry& target() const { return shards.back(); }
  /// Returns the first arguments for the SQL functions that refuse an earlier attempt.
  std::string claim() const { return fmt::format("{}, {}", change.id(), change.attempt()); }

  const ServiceContext& context;
  Groups& groups;
  const Change change;
  const std::vector<Directory::Entry> shards;
  const Directory::Entry source;
  NodeSessions own;
};

struct HeldChange {
  std::string_view stage;  // the stage that the split reaches with this change
  std::string on_source, on_first{};
  /// Runs before `on_source` and `on_first`, once the source's tables are locked.
  std::function<Task<Status>()> when_locked{};
  std::function<Task<Status>()> between_tries{};
};

/// Commits the change, and retries until the source is free for a moment. After an error the outcome is unknown.
Task<Status> commit_while_held(SplitAttempt& attempt, HeldChange change);

}  // namespace asterism::databases::shards
