// Schema statements, planned: what to propose and what to answer.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "engine/ports/random.h"
#include "front/access/access.h"
#include "services/tables/cql/plan/plan.h"
#include "services/tables/protocol/answer.h"

namespace asterism::cql {

/// Holds the statement: it is checked against the schema of the moment when it runs.
struct SchemaPlan {
  std::variant<CreateKeyspace, AlterKeyspace, DropKeyspace, CreateTable, AlterTable, DropTable, Truncate, CreateType,
               AlterType, DropType, CreateIndex, DropIndex, CreateView, AlterView, DropView>
      statement;
};

struct SchemaStep {
  Bytes command;                             // for the metadata log; empty where nothing is to be done
  std::optional<wire::SchemaChange> change;  // what to answer; none: void
  bool exists_is_fine = false;               // IF NOT EXISTS
  bool missing_is_fine = false;              // IF EXISTS
};

/// Checks the statement and makes the command. `timestamp_us` is the time of the change; `down`: members that are.
Answer<SchemaStep> make_schema_step(const SchemaPlan& plan, const Catalog& catalog, Random& random,
                                    int64_t timestamp_us, std::vector<NodeId> down = {});

/// Changes of permissions in the same step: the creator of a resource gets all of them, and grants on a dropped one are
/// revoked. A command of AccessState, or empty.
Bytes access_command(const SchemaPlan& plan, const Principal* principal);
/// "CREATE TABLE <table shop.orders>", for the audit log.
std::string summary(const SchemaPlan& plan);

wire::ErrorResponse already_exists(const std::string& keyspace, const std::string& table);

/// The one option that is no setting: a new table's UUID, as DESCRIBE … WITH INTERNALS shows it.
inline constexpr std::string_view table_id_option = "id";

/// WITH options of a table, checked as Cassandra 5 checks them; a new table (`altered` is null) gets defaults for the
/// others. Nothing is checked where a definition is applied or opened: what was stored once stays.
Answer<std::map<std::string, std::string>> table_options(const Options& options, const tables::Table* altered);

}  // namespace asterism::cql
