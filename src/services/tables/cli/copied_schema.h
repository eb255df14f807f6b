// The schema of a keyspace in Cassandra, created in this cluster.
#pragma once

#include "services/tables/cli/cql_access.h"

namespace asterism {

struct CopiedSchema {
  std::vector<std::string> tables;    // that this cluster has now
  std::vector<std::string> left_out;  // what it has refused, and why
  bool lacks_table = false;           // a table is among that
  std::string replication_note;       // empty if the keyspace has the source's replication
};

/// Those of users. Errors: unsupported if the source has another partitioner; those of the client.
Task<Result<std::vector<std::string>>> read_source_keyspaces(cql::CqlClient& source, Instant deadline);

/// Creates the keyspace, its types, tables, indexes and views as the source describes them, unless they exist. With a
/// `table`, the other tables are left out, and so are all views. Without `target` nothing is created, and all tables
/// are listed. Errors: invalid_argument; those of the clients.
Task<Result<CopiedSchema>> copy_schema(Executor& executor, cql::CqlClient& source, cql::CqlClient* target,
                                       std::string keyspace, std::string table);

/// A copy of a cluster into itself would add each counter to itself. Errors also: invalid_argument.
Task<Status> check_source_is_other(cql::CqlClient& source, cql::CqlClient& target, Instant deadline);

}  // namespace asterism
