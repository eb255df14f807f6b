#include "services/tables/cli/copied_schema.h"

#include "engine/base/parse_as.h"
#include "front/command/output.h"
#include "front/command/printable.h"
#include "services/tables/cli/table_info.h"
#include "services/tables/cql/functions/values.h"
#include "services/tables/cql/plan/properties.h"
#include "services/tables/language/lexer.h"
#include "services/tables/language/parser.h"

namespace asterism {
namespace {

constexpr Duration schema_statement_limit = 30s;

cql::CqlQueryOptions of_own_node() { return {.consistency = cql::wire::Consistency::one, .page_size = 1000}; }

/// The machines of each datacenter.
Task<Result<std::map<std::string, uint64_t>>> read_datacenters(cql::CqlClient& client, Instant deadline) {
  std::map<std::string, uint64_t> nodes;
  for (const char* table : {"local", "peers_v2"}) {
    CO_TRY(const auto rows,
           co_await client.query_all(fmt::format("SELECT data_center FROM system.{}", table), deadline, of_own_node()));
    for (const auto& row : rows) ++nodes[row.at(0).value_or("")];
  }
  co_return nodes;
}

/// None if this cluster has the datacenters and nodes for the keyspace's replication. Otherwise the factor to use.
Task<Result<std::optional<uint64_t>>> fitted_factor(cql::CqlClient& source, cql::CqlClient& target,
                                                    std::string keyspace, Instant deadline) {
  CO_TRY(auto nodes, co_await read_datacenters(target, deadline));
  uint64_t all_nodes = 0, largest = 0;
  for (const auto& [name, count] : nodes) {
    all_nodes += count;
    largest = std::max(largest, count);
  }
  nodes["replication_factor"] = all_nodes;
  CO_TRY(const auto rows,
         co_await source.query_all(
             "SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = " + cql::quote_string(keyspace),
             deadline, of_own_node()));
  if (rows.empty()) co_return fail(ErrorCode::not_found, "the source has no keyspace {}", keyspace);
  const auto options = cql::split_collection(tables::DataType::map(tables::TypeKind::text, tables::TypeKind::text),
                                             rows[0].at(0).value_or(""));
  uint64_t factor = 1;
  bool fits = true;
  for (size_t i = 0; i + 1 < options.size(); i += 2) {
    if (options[i] == "class") continue;
    const auto wanted = static_cast<uint64_t>(parse_as<int64_t>(options[i + 1].value_or("")).value_or(INT32_MAX));
    factor = std::max(factor, wanted);
    fits &= wanted <= nodes[std::string(options[i].value_or(""))];
  }
  co_return fits ? std::nullopt : std::optional(std::min(factor, largest));
}

std::string unless_it_exists(std::string statement) {
  for (const std::string_view verb : {"CREATE KEYSPACE ", "CREATE TYPE ", "CREATE TABLE ", "CREATE INDEX ",
                                      "CREATE CUSTOM INDEX ", "CREATE MATERIALIZED VIEW "})
    if (statement.starts_with(verb)) return statement.insert(verb.size(), "IF NOT EXISTS ");
  return statement;
}

}  // namespace

Task<Result<std::vector<std::string>>> read_source_keyspaces(cql::CqlClient& source, Instant deadline) {
  CO_TRY(const auto local,
         co_await source.query_all("SELECT partitioner, release_version FROM system.local", deadline, of_own_node()));
  if (local.empty() || !local[0].at(0).value_or("").ends_with("Murmur3Partitioner"))
    co_return fail(ErrorCode::unsupported,
                   "the source does not use Murmur3Partitioner: export its tables to files, and import these");
  if (const std::string version = local[0].at(1).value_or(""); version.starts_with("2.") || version.starts_with("3."))
    co_return fail(ErrorCode::unsupported, "the source is Cassandra {}, and 4.0 or later is needed",
                   printable(version));
  CO_TRY(const auto rows,
         co_await source.query_all("SELECT keyspace_name FROM system_schema.keyspaces", deadline, of_own_node()));
  std::vector<std::string> names;
  for (const auto& row : rows) {
    const std::string name = row.at(0).value_or("");
    const bool is_cassandras = name == "system" || name == "system_schema" || name == "system_auth" ||
                               name == "system_distributed" || name == "system_traces";
    if (!is_cassandras) names.push_back(name);
  }
  std::ranges::sort(names);
  co_return names;
}

Task<Status> check_source_is_other(cql::CqlClient& source, cql::CqlClient& target, Instant deadline) {
  CO_TRY(const auto theirs, co_await source.query_all("SELECT host_id FROM system.local", deadline, of_own_node()));
  for (const char* query : {"SELECT host_id FROM system.local", "SELECT host_id FROM system.peers_v2"}) {
    CO_TRY(const auto ours, co_await target.query_all(query, deadline, of_own_node()));
    if (std::ranges::find_first_of(ours, theirs) != ours.end())
      co_return fail(ErrorCode::invalid_argument, "the source is a node of this cluster: name one of Cassandra");
  }
  co_return Status();
}

Task<Result<CopiedSchema>> copy_schema(Executor& executor, cql::CqlClient& source, cql::CqlClient* target,
                                       std::string keyspace, std::string table) {
  const auto deadline = [&] { return executor.now() + schema_statement_limit; };
  const std::string quoted = cql::quote_identifier(keyspace);
  CO_TRY(const auto described, co_await source.query_all("DESCRIBE KEYSPACE " + quoted, deadline(), of_own_node()));
  CopiedSchema copied;
  bool is_of_wanted_table = false;  // a table's indexes follow it
  for (const auto& row : described) {
    if (row.size() < 4) co_return fail(ErrorCode::corrupt, "the source's answer to DESCRIBE is malformed");
    const std::string kind = row[1].value_or(""), name = cql::Lexer(row[2].value_or("")).next().content();
    std::string statement = row[3].value_or("");
    if (kind == "table") is_of_wanted_table = table.empty() || name == table;
    if (kind == "table" || kind == "index" ? !is_of_wanted_table
                                           : !table.empty() && kind != "keyspace" && kind != "type")
      continue;
    if (target == nullptr) {
      if (kind == "table") copied.tables.push_back(name);
      continue;
    }
    if (kind == "keyspace") {
      CO_TRY(const auto factor, co_await fitted_factor(source, *target, keyspace, deadline()));
      if (factor) {
        statement = fmt::format(
            "CREATE KEYSPACE {} WITH replication = {{'class': 'NetworkTopologyStrategy', 'replication_factor': {}}}",
            quoted, *factor);
        copied.replication_note = fmt::format(
            "a new keyspace {} gets {} in each datacenter, since this cluster has other nodes than the source",
            keyspace, plural(*factor, "replica"));
      }
    }
    CO_TRY(const cql::CqlReply reply, co_await target->query(unless_it_exists(std::move(statement)), deadline()));
    if (reply.error() == nullptr) {
      if (kind == "table") copied.tables.push_back(name);
      continue;
    }
    const Error refusal = error_of(*reply.error());
    if (kind == "keyspace" || refusal.code == ErrorCode::unavailable)
      co_return fail(refusal.code, "{} {}: {}", kind, name, refusal.message);
    copied.left_out.push_back(printable(fmt::format("{} {}.{}: {}", kind, keyspace, name, refusal.message)));
    copied.lacks_table |= kind == "table";
  }
  co_return copied;
}

}  // namespace asterism
