// CQL as clients reach it on one node: the server of the native protocol, and statements over HTTP for the console.
#pragma once

#include "front/access/request_limits.h"
#include "front/shards/shard_service.h"
#include "services/tables/cql/server.h"
#include "services/tables/cql/system_tables.h"
#include "services/tables/service/table_parts.h"

namespace asterism::tables {

/// Made when the node has joined. The arguments must outlive it.
class CqlFace {
 public:
  CqlFace(const ServiceContext& context, const ShardContext& node, TableParts& parts);

  cql::CqlServer& server() { return server_; }
  const cql::CqlServer& server() const { return server_; }
  /// POST /cql (cql/json_query.h), with a login where clients must log in.
  Task<HttpResponse> run_statement(HttpRequest request);
  void report(MetricsPage& page) const;

 private:
  const ServiceContext& context_;
  const ShardContext& node_;
  cql::VirtualTables virtual_tables_;
  cql::PreparedCache prepared_;
  std::unique_ptr<cql::SchemaChanges> changes_;
  cql::StatementExecutor statements_;
  RequestLimits limits_;
  cql::RoleStatements roles_;
  cql::CqlServer server_;
};

}  // namespace asterism::tables
