// The coordinator's side of a search: asks each node once for the rows that match there. Rows on which the asked
// replicas agree are the answer. The others are read at the statement's level, which also repairs them.
#pragma once

#include "engine/cluster/member.h"
#include "services/tables/replica/table_service.h"

namespace asterism::tables {

/// All of it must outlive the search.
struct SearchContext {
  Member& member;
  const Schema& schema;
  const std::string& datacenter;
  TableService& tables;
};

/// See TableService::search().
Task<Served<ReadPage>> search_indexes(SearchContext context, const TablePtr& table, const ReadCommand& command,
                                      std::span<const IndexLookup> lookups, Consistency consistency, Instant deadline);

}  // namespace asterism::tables
