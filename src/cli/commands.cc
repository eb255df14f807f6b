#include "cli/commands.h"

#include <CLI/CLI.hpp>

#include "cli/app/commands.h"
#include "cli/backup/commands.h"
#include "cli/cluster/commands.h"
#include "cli/fs/commands.h"
#include "cli/ipfs/commands.h"
#include "cli/job/commands.h"
#include "cli/keys/commands.h"
#include "cli/ledger/commands.h"
#include "cli/log/commands.h"
#include "cli/output.h"
#include "cli/queue/commands.h"
#include "cli/sql/commands.h"
#include "cli/tables/commands.h"
#include "cli/torrent/commands.h"

namespace asterism {

void when_chosen(CLI::App& command, Chosen& chosen, std::function<Status()> run) {
  command.callback([run = std::move(run), &chosen] {
    chosen = [run] {
      Status done = run();
      if (!done) print_error(done.error().message);
      return done ? 0 : 1;
    };
  });
}

void add_commands(CLI::App& app, Chosen& chosen) {
  app.set_version_flag("--version", std::string("asterism ") + version());
  app.require_subcommand(1);
  set_help_format(app);
  add_cluster_commands(app, chosen);
  add_backup(app, chosen);
  DemoParts demo;
  add_tables_commands(app, chosen, demo);
  add_files_commands(app, chosen, demo);
  add_job_commands(app, chosen, demo);
  add_ledger_commands(app, chosen, demo);
  add_log_commands(app, chosen, demo);
  add_queue_commands(app, chosen, demo);
  add_keys_commands(app, chosen, demo);
  add_sql_commands(app, chosen, demo);
  add_app_commands(app, chosen, demo);
  add_torrent_commands(app, chosen, demo);
  add_ipfs_commands(app, chosen, demo);
  add_demo(app, chosen, std::move(demo));
  add_context(app, chosen);
  add_test(app, chosen);
  add_sim(app, chosen);
  add_help(app, chosen);
  add_version(app, chosen);
  add_completion(app, chosen);
  add_man(app, chosen);
  add_worker(app, chosen);
  finish_server_options(app, chosen);
}

}  // namespace asterism
