#include "services/databases/cli/commands.h"

#include <CLI/CLI.hpp>
#include <boost/json.hpp>

#include "front/command/ask_nodes.h"
#include "front/command/cluster_folder.h"
#include "front/command/columns.h"
#include "front/command/output.h"
#include "front/command/progress_bar.h"
#include "front/command/route_client.h"
#include "front/command/run_task.h"
#include "front/command/since.h"
#include "services/databases/cli/attach.h"
#include "services/databases/cli/init.h"
#include "services/databases/cli/transfer.h"

namespace asterism {

namespace {

struct DbOptions {
  std::string data = default_data_folder;
  bool json = false;
  boost::json::object body;  // of the call, as the arguments have filled it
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

std::string server_remark(const boost::json::object& server) {
  if (flag_member(server, "needs_restart")) return as_typed("new settings wait for asterism db restart");
  if (server.contains("trouble") || !server.contains("unpacked_percent")) return text_member(server, "trouble");
  return fmt::format("is built anew: {} % of the base backup is unpacked", integer_member(server, "unpacked_percent"));
}

void print_instance(const boost::json::object& instance) {
  print_line(fmt::format("{}: PostgreSQL {}", bold(text_member(instance, "name")), text_member(instance, "version")));
  if (const auto* shard = instance.if_contains("shard"); shard != nullptr && shard->is_object())
    print_line(fmt::format("  shard {} of the {} of the database {}", integer_member(shard->get_object(), "number"),
                           integer_member(shard->get_object(), "of"), text_member(shard->get_object(), "database")));
  else if (instance.contains("restorable_since"))
    print_line(fmt::format("  {} of base backups and {} of WAL restore any time since {}",
                           size_member(instance, "base_bytes"), size_member(instance, "wal_bytes"),
                           text_member(instance, "restorable_since")));
  if (instance.contains("trouble")) print_line("  " + text_member(instance, "trouble"));
  if (flag_member(instance, "restoring"))
    print_line(as_typed("  A restore has not ended. If asterism restore was interrupted, run it again."));
  DbRows rows{{"node", "role", "sessions", "lag", ""}};
  for (const boost::json::object& server : objects_in(instance, "servers"))
    rows.push_back({text_member(server, "node"), text_member(server, "role"),
                    std::to_string(integer_member(server, "sessions")), size_member(server, "lag_bytes"),
                    server_remark(server)});
  print_db_rows(rows);
}

void print_sharded(const boost::json::object& database) {
  print_line(fmt::format("the shards of {}:", bold(text_member(database, "name"))));
  DbRows rows{{"shard", "keys", "size", "statements/s", "hot key"}};
  for (const boost::json::object& shard : objects_in(database, "shards")) {
    const int64_t percent = integer_member(shard, "hot_key_percent");
    rows.push_back({text_member(shard, "instance"), fmt::format("1/{}", integer_member(shard, "modulus")),
                    size_member(shard, "bytes"), std::to_string(integer_member(shard, "statements_per_s")),
                    percent > 0 ? fmt::format("{} ({} %)", text_member(shard, "hot_key"), percent) : ""});
  }
  print_db_rows(rows);
  if (const std::string advice = text_member(database, "advice"); !advice.empty()) print_line("  " + as_typed(advice));
}

std::string change_text(const boost::json::object& change) {
  return text_member(change, "what") + ": " + text_member(change, "step");
}

void print_db_status(const boost::json::object& answer) {
  const JsonObjects instances = objects_in(answer, "instances");
  if (instances.empty()) print_line("PostgreSQL does not run yet: the first login at its port starts it");
  for (const boost::json::object& instance : instances) print_instance(instance);
  for (const boost::json::object& each : objects_in(answer, "sharded")) print_sharded(each);
  if (const auto* change = answer.if_contains("change"); change != nullptr && change->is_object())
    print_line(change_text(change->get_object()));
}

std::string database_remark(const boost::json::object& database) {
  if (flag_member(database, "shard")) return "a shard";
  return flag_member(database, "hidden") ? "the name leads to another instance" : "";
}

void print_db_list(const boost::json::object& answer) {
  DbRows rows{{"database", "instance", "owner", "size", "sessions", ""}};
  for (const boost::json::object& database : objects_in(answer, "databases"))
    rows.push_back({text_member(database, "name"), text_member(database, "instance"), text_member(database, "owner"),
                    size_member(database, "bytes"), std::to_string(integer_member(database, "sessions")),
                    database_remark(database)});
  print_db_rows(rows);
}

void print_db_primary(const boost::json::object& answer) {
  print_line(text_member(answer, "primary") + " is the primary");
}

void print_db_settings(const boost::json::object& answer) {
  const boost::json::object& settings = answer.at("settings").as_object();
  if (settings.empty()) print_line("all settings have their defaults");
  for (const auto& setting : settings)
    print_line(fmt::format("{} = {}", std::string(setting.key()), text_member(settings, setting.key())));
  if (flag_member(answer, "needs_restart"))
    print_line(as_typed(
        "The standbys restart now. A primary with other values needs asterism db restart, which ends all sessions."));
}

void print_db_cancelled(const boost::json::object& answer) { print_line("cancelled " + text_member(answer, "what")); }
void print_db_rebuilding(const boost::json::object&) {
  print_line(as_typed("the server is being built: asterism db status shows when it is a standby"));
}

void print_db_attached(const boost::json::object& answer) {
  print_line(fmt::format("the schema asterism shows {} tables and views", integer_member(answer, "relations")));
  if (flag_member(answer, "needs_mapping"))
    print_line(
        "each role gives its name and password once:\n"
        "  CREATE USER MAPPING FOR CURRENT_USER SERVER asterism OPTIONS (user '…', password '…')");
}

void print_db_done(const boost::json::object&) { print_line("done"); }

/// A subcommand that makes one call.
struct DbCommand {
  const char* name;
  const char* help;
  std::string route = name;  // behind /databases/
  void (*print)(const boost::json::object&) = print_db_done;
  bool is_repeatable = false;
  bool begins_change = false;  // for whose end it waits, if the answer names one
  Status (*complete_body)(RealCore&, const std::string& data, boost::json::object&) = nullptr;
};

Task<Result<boost::json::object>> follow_change(RouteClient& client, Executor& executor, boost::json::object change) {
  constexpr Duration patience = 60s, line_pause = 10s;
  const Instant began = executor.now();
  const RouteCall call{
      .path = "/databases/change", .body = {{"id", change["id"]}}, .repeatable = true, .patience = patience};
  ProgressBar bar(true);
  for (Duration next_line = 1s; !flag_member(change, "done");) {
    const Duration taken = executor.now() - began;
    const int64_t bytes = integer_member(change, "bytes"), copied = integer_member(change, "copied_bytes");
    const std::string amount = bytes > 0 ? fmt::format("{} of {}, ", size_text(copied), size_text(bytes)) : "";
    const std::string text = fmt::format("{} ({}{})", change_text(change), amount, time_words(taken));
    bar.show(bytes > 0 ? std::min(static_cast<double>(copied) / static_cast<double>(bytes), 1.0) : -1, text);
    if (!bar.shown() && taken >= next_line) {
      print_error(text);
      next_line = taken + line_pause;
    }
    // Asking for the sizes costs the servers something.
    co_await sleep_for(std::clamp<Duration>(taken / 10, show_every, 1s));
    CO_TRY(change, co_await client.call(call));
  }
  co_return change;
}

Status run_db_command(const DbCommand& command, const DbOptions& options) {
  RealCore core;
  const RouteService service{.absent = "this cluster does not serve databases",
                             .stopped = "no node of the cluster runs: asterism up starts it"};
  TRY(RouteClient client, RouteClient::open(core, options.data, service));
  RouteCall call{
      .path = "/databases/" + command.route, .body = options.body, .repeatable = command.is_repeatable, .limit = 60s};
  if (command.complete_body != nullptr) TRY_STATUS(command.complete_body(core, options.data, call.body));
  if (call.body.contains("time_us")) {
    const std::string text = exact_text_member(call.body, "time_us");
    const std::optional<int64_t> time_us = parse_since(text, core.clock().wall_now().us);
    if (!time_us)
      return fail(ErrorCode::invalid_argument,
                  "--to takes a time such as '2027-01-31 14:05:00+01', or 10m for ten minutes ago");
    call.body["time_us"] = *time_us;
  }
  TRY(boost::json::object answer, *run_task(core, client.call(std::move(call))));
  if (command.begins_change && answer.contains("id")) {
    TRY(answer, *run_task(core, follow_change(client, core.executor(), answer)));
  }
  if (options.json)
    print_line(boost::json::serialize(answer));
  else
    command.print(answer);
  const boost::json::array& silent = array_member(answer, "unavailable");
  if (silent.empty()) return {};
  return fail(ErrorCode::unavailable, "the instances {} do not answer: see asterism db status",
              boost::json::serialize(silent));
}

/// Declares a DbCommand, whose arguments become members of the call's body.
class DbArguments {
 public:
  DbArguments(CLI::App& parent, Chosen& chosen, DbCommand command)
      : app_(parent.add_subcommand(command.name, command.help)) {
    add_data_option(*app_, options_->data);
    app_->add_flag("--json", options_->json, "Print JSON");
    when_chosen(*app_, chosen, [command, options = options_] { return run_db_command(command, *options); });
  }

  template <class Value = std::string>
  DbArguments& option(const char* name, const char* member, const char* help, bool is_required = false) {
    const auto keep = [options = options_, member](const Value& value) {
      options->body[member] = boost::json::value_from(value);
    };
    app_->add_option_function<Value>(name, keep, help)->required(is_required);
    return *this;
  }
  DbArguments& required(const char* name, const char* member, const char* help) {
    return option(name, member, help, true);
  }
  DbArguments& instance(const char* help = "The instance (main)") { return option("--instance", "instance", help); }
  DbArguments& database() { return required("database", "database", "The database"); }
  DbArguments& flag(const char* name, const char* member, const char* help) {
    app_->add_flag_callback(name, [options = options_, member] { options->body[member] = true; }, help);
    return *this;
  }
  DbArguments& preset(const char* member, boost::json::value value) {
    options_->body[member] = std::move(value);
    return *this;
  }
  void example(const char* text) { app_->footer(text); }

 private:
  CLI::App* app_;
  const std::shared_ptr<DbOptions> options_ = std::make_shared<DbOptions>();
};

void add_database_commands(CLI::App& db, Chosen& chosen) {
  const auto add = [&](DbCommand command) { return DbArguments(db, chosen, std::move(command)); };
  const char* of_hidden = "The instance, if the name leads to another";
  add({.name = "list", .help = "List the databases", .print = print_db_list, .is_repeatable = true});
  add({.name = "create", .help = "Create a database", .begins_change = true})
      .database()
      .instance()
      .option("--owner", "owner", "With logins, the role that owns it (postgres)")
      .option<uint32_t>("--shards", "shards", "Spread it over so many new instances, 1 to 31")
      .example(
          "  asterism db create shop --shards 3\n  psql -h 127.0.0.1 shop -c \"SELECT "
          "create_distributed_table('orders', 'customer_id')\"");
  add({.name = "shard", .help = "Make a database its own first shard; its sessions end", .begins_change = true})
      .database()
      .example(
          "  asterism db instance create shop_1\n  asterism db move shop shop_1 --follow\n  asterism db shard shop");
  add({.name = "split", .help = "Move half of a shard to a new one; sessions go on", .begins_change = true})
      .database()
      .option("--shard", "shard", "The shard's instance (the busiest, or else the largest)")
      .example("  asterism db split shop\n  asterism db split shop --shard shop_2");
  add({.name = "rename", .help = "Rename a database; its sessions end"})
      .database()
      .required("name", "name", "Its new name")
      .instance(of_hidden);
  add({.name = "drop", .help = "Delete a database, or all its shards; its sessions end", .begins_change = true})
      .database()
      .instance(of_hidden);
  add({.name = "move",
       .help = "Move a database to another instance; logins to it wait meanwhile",
       .begins_change = true})
      .database()
      .required("instance", "to", "The instance")
      .flag("--follow", "follow", "Copy it while its sessions go on, and pause only to catch up")
      .example(
          "  asterism db instance create second\n  asterism db move shop second\n  asterism db move shop main "
          "--follow");
  add({.name = "extension", .help = "Enable an extension that needs a superuser"})
      .database()
      .required("name", "name", "The extension, which all nodes must have")
      .option("--schema", "schema", "The schema for its objects (public)")
      .flag("--drop", "drop", "Drop it instead")
      .example("  asterism db extension shop pg_stat_statements");
  add({.name = "attach",
       .help = "Show the tables and views of port 6875 in the database's schema asterism; again after they change",
       .print = print_db_attached,
       .is_repeatable = true,
       .complete_body = databases::describe_attachment})
      .database()
      .example("  asterism db attach shop\n  psql -h 127.0.0.1 shop -c 'TABLE asterism.by_day'");
  add({.name = "detach", .help = "Remove what attach has created", .is_repeatable = true}).database();
}

void add_instance_commands(CLI::App& db, Chosen& chosen) {
  const auto add = [&](DbCommand command) { return DbArguments(db, chosen, std::move(command)); };
  add({.name = "status",
       .help = "Show the primaries, and the standbys with their lag",
       .print = print_db_status,
       .is_repeatable = true});
  add({.name = "switchover", .help = "Make a standby the primary; all sessions end", .print = print_db_primary})
      .option("node", "node", "The standby's node (the one with the least lag)")
      .instance();
  add({.name = "restart",
       .help = "Start the primary with new settings; all sessions end",
       .route = "switchover",
       .print = print_db_primary})
      .preset("restart", true)
      .instance();
  add({.name = "rebuild",
       .help = "Build a node's server anew from the base backup, as after damage",
       .print = print_db_rebuilding})
      .required("node", "node", "The node; if it has the primary, a standby takes over")
      .instance();
  add({.name = "settings", .help = "Show or change the settings of an instance's servers", .print = print_db_settings})
      .option<std::vector<std::string>>("settings", "set", "NAME=VALUE, or NAME= for the default")
      .instance()
      .example("  asterism db settings work_mem=64MB asterism.history_hours=72");
  add({.name = "restore",
       .help = "Create an instance with the databases as of an earlier time",
       .route = "create-instance",
       .begins_change = true})
      .preset("name", "restored")
      .required("--to", "time_us", "A time, in UTC unless it has a zone; or 90s, 10m, 2h for so long ago")
      .option("--as", "name", "The new instance (restored); the database shop becomes shop_restored")
      .instance("The instance to restore (main)")
      .example("  asterism db restore --to '2027-01-31 14:05:00+01'\n  psql -h 127.0.0.1 shop_restored");
  add({.name = "cancel", .help = "Cancel the move, split or restore in progress", .print = print_db_cancelled});

  CLI::App* instance = db.add_subcommand("instance", "Further instances, each with a primary of its own");
  instance->require_subcommand(1);
  DbArguments(*instance, chosen,
              {.name = "create", .help = "Create an instance", .route = "create-instance", .begins_change = true})
      .required("name", "name", "Its name")
      .option<uint32_t>("--major", "version", "The major version of PostgreSQL, which all nodes must have");
  DbArguments(
      *instance, chosen,
      {.name = "drop", .help = "Delete an instance with its WAL", .route = "drop-instance", .begins_change = true})
      .required("name", "instance", "Its name")
      .flag("--force", "force", "Also if it has databases");
}

Result<boost::json::object> find_instance_for_home(const std::string& data, const std::string& name) {
  RealCore core;
  TRY(RouteClient routes, RouteClient::open(core, data, {.absent = "the nodes serve no databases"}));
  TRY(const boost::json::object listed,
      *run_task(core, routes.call({.path = "/databases/status", .repeatable = true})));
  for (const boost::json::object& instance : objects_in(listed, "instances"))
    if (exact_text_member(instance, "name") == name)
      return boost::json::object{{"scope", "databases/"}, {"part", integer_member(instance, "number")}};
  return fail(ErrorCode::not_found, "there is no instance {}: see asterism db status", name);
}

}  // namespace

void add_databases_commands(CLI::App& app, Chosen& chosen, DemoParts& demo, HomeSubjects& homes) {
  demo.push_back(databases_demo);
  init_parts().push_back(databases_init);
  homes.push_back(
      {.option = "--instance", .help = "Only those of this instance of PostgreSQL", .find = find_instance_for_home});
  CLI::App* db = app.add_subcommand("db", "PostgreSQL's databases and instances");
  db->require_subcommand(1);
  db->footer("  asterism db status\n  asterism db switchover n2\n  asterism db restore --to 10m");
  add_database_commands(*db, chosen);
  databases::add_transfer_commands(*db, chosen);
  add_instance_commands(*db, chosen);
}

}  // namespace asterism
