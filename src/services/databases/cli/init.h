// What `asterism up --init` takes for this service: a folder of SQL for each database.
#pragma once

#include "engine/runtime/real/core.h"
#include "front/command/cluster_folder.h"
#include "front/command/init_part.h"
#include "front/command/run_program.h"
#include "services/databases/cli/client_programs.h"

namespace asterism {

/// Fails if a script has left its transaction open, which psql would roll back silently.
inline constexpr const char* check_init_committed =
    "DO $$BEGIN IF pg_current_xact_id_if_assigned() IS NOT NULL THEN RAISE 'COMMIT is missing'; END IF; END$$";

inline Status explain_init_error(const std::string& file, Status ran) {
  if (ran) return ran;
  const std::string& said = ran.error().message;
  const bool lacks_right = said.contains("permission denied") || said.contains("ERROR:  must ");
  return fail(ran.error().code, "{}{}{}", said.contains(file) ? "" : file + ": ", said,
              lacks_right ? "\n  Use up --postgresql-superuser, or a dump of pg_dump --no-owner --no-acl." : "");
}

inline Status init_databases(const std::string& data, const std::string& folder) {
  TRY(const std::vector<NodeConfig> nodes, nodes_of_cluster(data));
  const Address address = nodes.front().service_address("postgresql");
  if (address.port == 0) return fail(ErrorCode::invalid_argument, "{}: the cluster serves no databases", folder);
  RealCore core;
  TRY(const auto programs, databases::ClientPrograms::find(core));
  return for_each_init_text(folder, [&](const std::string& database) -> Status {
    // The variables of the user's shell must not lead psql elsewhere.
    const auto run_psql = [&](const std::string& file) {
      return explain_init_error(
          file, run_program("/usr/bin/env",
                            {"-i", "PGHOST=" + address.host, fmt::format("PGPORT={}", address.port), "PGUSER=postgres",
                             "PGDATABASE=" + last_part_of(database), "PGCLIENTENCODING=UTF8", programs.path_of("psql"),
                             "--no-psqlrc", "--quiet", "--set=ON_ERROR_STOP=1", "--file=" + file,
                             std::string("--command=") + check_init_committed}));
    };
    // Without logins, the first connection creates the database.
    TRY_STATUS(run_psql("/dev/null"));
    return for_each_init_text(database, run_psql);
  });
}

inline constexpr InitPart databases_init{.name = "postgresql", .apply = init_databases};

}  // namespace asterism
