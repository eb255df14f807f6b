// Tables as other services use them: statements and values as texts.
#pragma once

#include "front/service/neighbours.h"
#include "services/tables/cql/prepared_cache.h"
#include "services/tables/cql/roles.h"
#include "services/tables/service/table_parts.h"

namespace asterism::cql {

class NeighbourTables final : public TableAccess {
 public:
  static constexpr size_t statement_bytes_max = 256 << 10;
  static constexpr int32_t page_rows = 1000;

  /// All must outlive it.
  NeighbourTables(Member& member, tables::TableParts& tables, const AccessState& access, bool logins, Audit audit);

  Task<Result<Rows>> execute(std::string user, Statement statement) override;

 private:
  Task<Result<PlanPtr>> plan_of(std::string text);

  Member& member_;
  const AccessState& access_;
  const bool logins_;
  Audit audit_;
  VirtualTables virtual_tables_;
  PreparedCache plans_;
  std::unique_ptr<SchemaChanges> changes_;
  StatementExecutor statements_;
};

}  // namespace asterism::cql
