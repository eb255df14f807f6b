// The tables of a simulated node, for checks that look inside.
#pragma once

#include "node/node.h"
#include "services/tables/service/tables_service.h"

namespace asterism::simulation {

inline tables::TablesService& tables_service_of(Node& node) {
  return static_cast<tables::TablesService&>(node.shard_service());
}
inline tables::TableParts& tables_of(Node& node) { return tables_service_of(node).parts(); }

}  // namespace asterism::simulation
