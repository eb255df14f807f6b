#include <CLI/CLI.hpp>
#include <csignal>

#include "cli/output.h"
#include "cli/tables/commands.h"
#include "cli/tables/cql_access.h"
#include "cli/tables/restore_run.h"

namespace asterism {
namespace {

struct RestoreArguments {
  RestoreOptions options;
  std::string consistency = "QUORUM";
};

/// Errors: invalid_argument.
Status check_restore(RestoreArguments& given) {
  RestoreOptions& options = given.options;
  if (!cql::wire::parse(given.consistency, options.consistency))
    return fail(ErrorCode::invalid_argument, "{} is no consistency level: try ONE, QUORUM or ALL", given.consistency);
  if (const size_t dot = options.table.find('.'); dot != std::string::npos && options.keyspace.empty()) {
    options.keyspace = options.table.substr(0, dot);
    options.table = options.table.substr(dot + 1);
  }
  if (!options.table.empty() && options.keyspace.empty())
    return fail(ErrorCode::invalid_argument, "--table needs its keyspace: --table KEYSPACE.TABLE");
  return {};
}

int run_restore(RestoreArguments& given) {
  if (Status right = check_restore(given); !right) {
    print_error(right.error().message);
    return 2;
  }
  RealCore core;
  RestoreRun run(core, given.options);
  bool interrupted = false;
  core.on_signals({SIGINT, SIGTERM}, [&](int) { interrupted = true; });
  const auto done = run_task(core, run.run(), &interrupted);
  if (done && *done) {
    print_line(run.summary());
    if (!given.options.json) print_error(printable(describe_left_out(run.left_out())));
    return 0;
  }
  print_error(done ? done->error().message : "interrupted");
  if (run.begun()) print_error("the rows written so far stay; the same command again is safe and writes it all");
  return 1;
}

}  // namespace

void add_restore(CLI::App& app, Chosen& chosen) {
  auto given = std::make_shared<RestoreArguments>();
  RestoreOptions& options = given->options;
  CLI::App* restore = app.add_subcommand("restore", "Restore a snapshot's tables into a running cluster of any size");
  restore->add_option("folder", options.folders, "data/snapshots/NAME of each node, or copies of them")->required();
  add_data_option(*restore, options.data, "The folder of the cluster to restore into");
  restore->add_option("--keyspace", options.keyspace, "Only this keyspace");
  restore->add_option("--table", options.table, "KEYSPACE.TABLE: only this table");
  restore->add_option("--consistency", given->consistency, "How many replicas acknowledge each row")
      ->capture_default_str();
  restore
      ->add_option("--replicas", options.replicas,
                   "In each datacenter, of keyspaces that are missing (as many as they had)")
      ->check(CLI::Range(1, 64));
  restore->add_flag("--schema-only", options.schema_only, "Make keyspaces and tables that are missing, and no rows");
  restore->add_option("--concurrency", options.concurrency, "Bundles of 256 KiB under way at once")
      ->check(CLI::Range(1, 256))
      ->capture_default_str();
  restore->add_flag("--json", options.json, "Print the outcome as one line of JSON, and no progress");
  restore->footer(
      "Folders are only read, and checked before anything is written. Every cell keeps its timestamp, so that newer\n"
      "data stays and restoring again changes nothing. Rows that are not in the snapshot stay as well.\n" +
      left_out_help() + " Exit status: 0, 1 after an error, 2 for wrong usage.");
  restore->callback([given, &chosen] { chosen = [given] { return run_restore(*given); }; });
}

}  // namespace asterism
