// The routes of the commands that make, list and delete snapshots, and that restore rows. They are OperatorRoutes:
//
//   POST /snapshots/create, /snapshots/list, /snapshots/delete   {"name"}: see Snapshots
//   POST /restore/schema   {}: {"schema", "applied", "datacenters"}: what there is, as Schema::snapshot() has it, in
//                          hexadecimal digits; how much of the metadata log that is; how many nodes each datacenter has
//   POST /restore/create   a command of Schema that makes a keyspace or a table; its outcome is an error where there is
//                          one of that name
//   POST /restore/rows?consistency=QUORUM&applied=N   by a node that knows so much of the metadata: mutations
//   (services/tables/replica/mutation.h), each behind its length (varint): written
//                          as they are, with their timestamps. Any part of them may have been written where it fails
#pragma once

#include "front/service/operator_routes.h"
#include "services/tables/service/snapshots.h"
#include "services/tables/service/table_parts.h"

namespace asterism::tables {

/// Used by one core. Its arguments must outlive it.
class RestoreRoutes {
 public:
  RestoreRoutes(Member& member, TableParts& parts, Snapshots& snapshots, OperatorRoutes routes)
      : member_(member), parts_(parts), snapshots_(snapshots), routes_(std::move(routes)) {}
  void add_routes(HttpRouter& router);

 private:
  struct Group;
  using Answer = Task<Result<HttpResponse>>;
  Answer create_snapshot(HttpRequest request);
  Answer list_snapshots(HttpRequest request);
  Answer delete_snapshot(HttpRequest request);
  Answer tell_schema(HttpRequest request);
  Answer create(HttpRequest request);
  Answer write_rows(HttpRequest request);
  Task<Result<std::vector<Group>>> group(BytesView body);

  Member& member_;
  Executor& executor_ = member_.ports.executor;
  TableParts& parts_;
  Snapshots& snapshots_;
  OperatorRoutes routes_;
};

}  // namespace asterism::tables
