// DESCRIBE: schemas as the CQL statements that make them, in the form in which Cassandra 4.1 prints them.
#pragma once

#include <string>

#include "engine/cluster/cluster_state.h"
#include "services/tables/cql/execute.h"

namespace asterism::cql {

/// "CREATE KEYSPACE … ;" without the tables.
std::string create_statement(const tables::Keyspace& keyspace);
/// "CREATE TABLE … ;". With `internals` its id and dropped columns too. Running the statement makes an equal table.
std::string create_statement(const tables::Table& table, bool internals = false);
/// "CREATE INDEX … ;" for one of the table's indexes.
std::string create_statement(const tables::Table& table, const tables::Index& index);
/// What that statement has in parentheses: "keys(tags)".
std::string target_text(const tables::Index& index);
/// What stands in for CREATE TABLE of a virtual table: the same within a comment.
std::string describe_virtual(const tables::Table& table);

struct DescribeContext {
  const Catalog& catalog;
  const ClusterState& cluster;
  std::string cluster_name;
  std::string keyspace;  // the session's; may be empty
};

/// All rows at once. Paging is not needed: clients accept a page of any size. Errors: invalid, with Cassandra's texts
/// ("'t' not found in keyspace 'ks'").
Outcome describe(const Describe& statement, const DescribeContext& context, wire::Version version, int16_t stream);

}  // namespace asterism::cql
