#include "services/databases/cli/commands.h"

#include <CLI/CLI.hpp>
#include <boost/json.hpp>

#include "front/command/ask_nodes.h"
#include "front/command/cluster_folder.h"
#include "front/command/columns.h"
#include "front/command/output.h"
#include "front/command/route_client.h"
#include "front/command/run_task.h"

namespace asterism {

namespace {

struct DbOptions {
  std::string data = default_data_folder;
  std::string node;
  bool json = false;
};

using DbRows = std::vector<std::vector<std::string>>;

void print_db_rows(const DbRows& rows) {
  const std::vector<size_t> widths = column_widths(rows);
  for (const std::vector<std::string>& row : rows) {
    std::string line = "  ";
    for (size_t i = 0; i < row.size(); ++i) line += fmt::format("{:<{}}", row[i], widths[i]);
    line.erase(line.find_last_not_of(' ') + 1);
    print_line(&row == &rows.front() ? dim(line) : line);
  }
}

std::string size_member(const boost::json::object& object, std::string_view name) {
  return object.contains(name) ? size_text(integer_member(object, name)) : "";
}

void print_instance(const boost::json::object& instance) {
  print_line(fmt::format("PostgreSQL {}: a base backup of {}, and {} of WAL", text_member(instance, "version"),
                         size_member(instance, "base_bytes"), size_member(instance, "wal_bytes")));
  if (const auto* restoring = instance.if_contains("restoring"); restoring != nullptr && *restoring == true)
    print_line(as_typed("A restore has not ended. If it was interrupted, run asterism restore again."));
  DbRows rows{{"node", "role", "sessions", "lag", ""}};
  for (const boost::json::value& each : array_member(instance, "servers"))
    if (const boost::json::object* server = each.if_object())
      rows.push_back({text_member(*server, "node"), text_member(*server, "role"),
                      std::to_string(integer_member(*server, "sessions")), size_member(*server, "lag_bytes"),
                      text_member(*server, "trouble")});
  print_db_rows(rows);
}

void print_db_status(const boost::json::object& answer) {
  const boost::json::array& instances = array_member(answer, "instances");
  if (instances.empty()) print_line("PostgreSQL does not run yet: the first login at its port starts it");
  for (const boost::json::value& each : instances)
    if (each.is_object()) print_instance(each.get_object());
}

void print_db_list(const boost::json::object& answer) {
  DbRows rows{{"database", "owner", "size", "sessions"}};
  for (const boost::json::value& each : array_member(answer, "databases"))
    if (const boost::json::object* database = each.if_object())
      rows.push_back({text_member(*database, "name"), text_member(*database, "owner"), size_member(*database, "bytes"),
                      std::to_string(integer_member(*database, "sessions"))});
  print_db_rows(rows);
}

void print_db_primary(const boost::json::object& answer) {
  print_line(text_member(answer, "primary") + " is the primary");
}

using DbPrinter = void (*)(const boost::json::object&);

Status run_db_command(const DbOptions& options, const std::string& name, DbPrinter print) {
  RealCore core;
  const RouteService service{.absent = "this cluster does not serve databases",
                             .stopped = "no node of the cluster runs: asterism up starts it"};
  TRY(RouteClient client, RouteClient::open(core, options.data, service));
  RouteCall call{.path = "/databases/" + name, .repeatable = name != "switchover"};
  if (!options.node.empty()) call.body["node"] = options.node;
  TRY(const boost::json::object answer, *run_task(core, client.call(std::move(call))));
  if (options.json)
    print_line(boost::json::serialize(answer));
  else
    print(answer);
  return {};
}

}  // namespace

void add_databases_commands(CLI::App& app, Chosen& chosen) {
  CLI::App* all = app.add_subcommand("db", "PostgreSQL's databases, their primary and its standbys");
  all->require_subcommand(1);
  all->footer("  asterism db status\n  asterism db switchover n2");
  const auto options = std::make_shared<DbOptions>();
  const auto add = [&](const char* name, const char* help, DbPrinter print) {
    CLI::App* command = all->add_subcommand(name, help);
    add_data_option(*command, options->data);
    command->add_flag("--json", options->json, "Print JSON");
    when_chosen(*command, chosen, [=] { return run_db_command(*options, name, print); });
    return command;
  };
  add("status", "Show the primary, and the standbys with their lag", print_db_status);
  add("list", "List the databases", print_db_list);
  add("switchover", "Make a standby the primary; all sessions end", print_db_primary)
      ->add_option("node", options->node, "The standby's node (the one with the least lag)");
}

}  // namespace asterism
