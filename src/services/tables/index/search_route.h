// Which replicas are asked for which parts of a search, so that each node gets one request.
#pragma once

#include "services/tables/replica/replica_service.h"
#include "services/tables/replica/routing.h"

namespace asterism::tables {

struct SearchRoute {
  /// What one node is asked for.
  struct Part {
    RequestView view;
    std::vector<Slice> ranges;
  };
  /// Neighbouring shards for which the same replicas are asked. It begins where the one before ends.
  struct Stretch {
    Bytes to;
    std::vector<NodeId> asked;
  };
  std::map<NodeId, Part> parts;
  std::vector<Stretch> stretches;  // ascending; at least one
};

struct SearchRouter {
  const Member& member;
  const Schema& schema;
  const std::string& datacenter;
  Consistency consistency;
  std::vector<NodeId> avoided = {};  // asked only if the level cannot do without them

  /// `range`: storage keys of the table, not empty, from a token on. The route may end before the range does.
  Served<SearchRoute> route(const Table& table, const Slice& range) const;

 private:
  Served<std::vector<NodeId>> choose(const Shard& shard) const;
};

}  // namespace asterism::tables
