#include "services/databases/cli/transfer.h"

#include <CLI/CLI.hpp>
#include <boost/json.hpp>

#include "engine/runtime/real/file_kind.h"
#include "engine/runtime/real/files.h"
#include "engine/runtime/real/own_arguments.h"
#include "engine/runtime/real/system_file.h"
#include "engine/runtime/timeout.h"
#include "front/command/ask_nodes.h"
#include "front/command/last_name.h"
#include "front/command/output.h"
#include "front/command/progress_bar.h"
#include "front/command/route_client.h"
#include "front/command/run_task.h"
#include "services/databases/cli/client_programs.h"
#include "services/databases/cli/database_properties.h"
#include "services/databases/cli/dump_filter.h"
#include "services/databases/cli/following_import.h"
#include "services/databases/cli/sharded_dump.h"
#include "services/databases/protocol/messages.h"
#include "services/databases/server/scripts.h"
#include "services/databases/sh_files.h"

namespace asterism::databases {

namespace {

/// A node lets a new connection wait 60 s for a primary.
constexpr Duration transfer_connect_limit = 70s, transfer_route_patience = 60s;
/// Without a terminal.
constexpr Duration first_progress_line = 1s, progress_line_every = 5s;

struct TransferOptions {
  std::string data = default_data_folder;
  std::string user, password_file;
  std::string database, instance, locale;
  std::string outside;  // the source or target: a path, URL or conninfo
  bool json = false, follow = false, no_settings = false;
};

class Transfer {
 public:
  explicit Transfer(const TransferOptions& options) : options_(options), database_(options.database) {}

  Status import_database() {
    TRY_STATUS(parse_outside());
    if (!server_ && options_.follow)
      return fail(ErrorCode::invalid_argument, "--follow needs a running server as its source");
    if (!server_ && !file_exists(options_.outside))
      return fail(ErrorCode::not_found, "there is no file {}", options_.outside);
    if (!server_ && leads_to_special_file(options_.outside))
      return fail(ErrorCode::invalid_argument, "{} is no regular file: save the dump first", options_.outside);
    const std::string file = last_name(options_.outside);
    if (database_.empty()) database_ = server_ ? server_->database : file.substr(0, file.find('.'));
    if (database_.empty() || database_.size() > identifier_bytes_max)
      return fail(ErrorCode::invalid_argument, "give the new database a name of 1 to {} bytes with --as NAME",
                  identifier_bytes_max);
    TRY_STATUS(open());
    // Clients see the database only when it is whole.
    const std::string draft = logical::copy_name(logical::import_prefix, core_.random().next());
    if (options_.follow)
      following_.emplace(FollowingImport::Parts{.core = core_,
                                                .programs = *programs_,
                                                .routes = *routes_,
                                                .source = *server_,
                                                .draft = cluster_.connection.to(draft),
                                                .json = options_.json});
    Status done = await(fill_draft(draft));
    if (done && following_) done = following_->run(signals_);
    // It may have taken hours, and the source's writers have stopped for it.
    const bool keeps_draft = done && following_;
    if (done) done = *run_task(core_, change("rename", {{"database", draft}, {"name", database_}}));
    if (!done && has_created_ && !keeps_draft) clean_up(draft, change("drop", {{"database", draft}}));
    if (following_) {
      following_->release_source(signals_);
      bytes_ = following_->bytes();
    }
    if (!done && keeps_draft)
      return fail(done.error().code, "{}\nThe copy is whole, and lacks only its name: run asterism db rename {} NAME",
                  done.error().message, draft);
    return report(done, "imported");
  }

  Status export_database() {
    TRY_STATUS(parse_outside());
    if (!server_) TRY_STATUS(check_no_file());
    TRY_STATUS(open());
    TRY_STATUS(await(check_database_exists()));
    TRY_STATUS(await(open_shards()));
    return report(server_ ? export_to_server() : export_to_file(), "exported");
  }

 private:
  Status parse_outside() {
    if (!names_server(options_.outside)) return {};
    TRY(server_, parse_connection(options_.outside));
    if (!server_->password.empty()) hide_own_argument(options_.outside);
    return {};
  }

  Status open() {
    TRY(cluster_, open_cluster_port(core_, {.data = options_.data,
                                            .user = options_.user,
                                            .password_file = options_.password_file,
                                            .connect_limit = transfer_connect_limit}));
    const RouteService service{.absent = "this cluster does not serve databases"};
    TRY(routes_, RouteClient::open(core_, options_.data, service));
    TRY(programs_, ClientPrograms::find(core_));
    core_.on_signals({SIGINT, SIGTERM, SIGHUP}, [this](int signal) {
      signals_.aborts |= signals_.any || signal == SIGHUP;
      signals_.any = true;
    });
    return {};
  }

  /// Runs the task, and shows its progress. A signal ends it.
  Status await(Task<Status> task) {
    ProgressBar bar(true);
    TaskGroup tasks(core_.executor());
    tasks.spawn(show_progress(bar));
    const std::optional<Status> outcome = run_task(core_, std::move(task), &signals_.any);
    return outcome ? *outcome : fail(ErrorCode::closed, "interrupted");
  }

  Task<void> show_progress(ProgressBar& bar) {
    while (true) {
      co_await sleep_for(show_every);
      const Duration lasted = core_.clock().now() - begun_;
      const std::string amount = bytes_ > 0 ? ", " + byte_words(bytes_) : "";
      const std::string words = fmt::format("{}: {}{}", printable(step_), time_words(lasted), amount);
      bar.show(-1, words);
      if (bar.shown() || lasted < next_line_) continue;
      print_error(words);
      next_line_ = lasted + progress_line_every;
    }
  }

  /// Only a further signal ends it.
  void clean_up(const std::string& database, Task<Status> dropping) {
    signals_ = {};
    step_ = "dropping " + database;
    const Status dropped = await(std::move(dropping));
    if (!dropped && dropped.error().code != ErrorCode::not_found)
      print_error(fmt::format("the unfinished database {} is left: {}", database, dropped.error().message));
  }

  Status report(const Status& done, std::string_view event) const {
    if (!done) return fail(done.error().code, "{}\nNothing was {}.", with_advice(done.error().message), event);
    const Duration lasted = core_.clock().now() - begun_;
    const uint64_t left_out = filter_.rights_left_out();
    if (options_.json) {
      print_line(boost::json::serialize(boost::json::object{{"event", event},
                                                            {"database", database_},
                                                            {"bytes", bytes_},
                                                            {"milliseconds", lasted / 1ms},
                                                            {"rights_left_out", left_out}}));
      return {};
    }
    print_line(fmt::format("{} is {}: {} in {}", printable(database_), event, byte_words(bytes_), time_words(lasted)));
    if (left_out > 0) print_line(fmt::format("Left out: {} about owners and grants", plural(left_out, "statement")));
    return {};
  }

  std::string with_advice(const std::string& message) const {
    if (!message.contains("server version mismatch") && !message.contains("unsupported version")) return message;
    return fmt::format(
        "{}\nThe source is newer than this machine's programs of PostgreSQL {}: install postgresql-client of the "
        "source's version, or add the folder of its programs to PATH.",
        message, programs_->major_version());
  }

  Task<Status> change(std::string action, boost::json::object body) {
    CO_TRY_STATUS(co_await routes_->call(
        {.path = "/databases/" + action, .body = std::move(body), .patience = transfer_route_patience}));
    co_return Status();
  }

  Task<Result<bool>> database_exists() {
    CO_TRY(
        const boost::json::object listed,
        co_await routes_->call({.path = "/databases/list", .repeatable = true, .patience = transfer_route_patience}));
    co_return std::ranges::any_of(array_member(listed, "databases"), [&](const boost::json::value& each) {
      return each.is_object() && exact_text_member(each.get_object(), "name") == database_;
    });
  }

  Result<std::unique_ptr<Tool>> dump_as_script(const Connection& source) {
    std::vector<std::string> arguments{"pg_dump", "--no-owner", "--encoding=UTF8"};
    if (following_) arguments.emplace_back("--schema-only");
    return programs_->start(std::move(arguments), &source);
  }

  Result<std::unique_ptr<Tool>> open_source() {
    if (server_) return dump_as_script(*server_);
    TRY(const std::string path, absolute_path(options_.outside));
    return programs_->start({"/bin/sh", "-c", script::print_dump, "sh", programs_->path_of("pg_restore"), path});
  }

  /// Those of the source, as far as the options want them.
  Task<Result<DatabaseProperties>> read_properties() {
    std::vector<std::string> arguments{"pg_dump", "--create", "--schema-only", "--exclude-schema=*", "--encoding=UTF8"};
    if (!server_) {
      CO_TRY(const std::string path, absolute_path(options_.outside));
      arguments = {"/bin/sh", "-c", script::print_database_entry, "sh", programs_->path_of("pg_restore"), path};
    }
    CO_TRY(const auto dump, programs_->start(std::move(arguments), server_ ? &*server_ : nullptr));
    Bytes printed;
    while (true) {
      CO_TRY(const Bytes piece, co_await dump->read());
      if (piece.empty()) break;
      printed += piece;
    }
    CO_TRY(DatabaseProperties properties, DatabaseProperties::parse(printed));
    if (!options_.locale.empty()) properties.locale = {{"locale", options_.locale}};
    if (options_.no_settings) properties.settings.clear();
    co_return properties;
  }

  Task<Status> create_draft(std::string draft, std::map<std::string, std::string> locale) {
    boost::json::object creation{{"database", draft}};
    if (!options_.instance.empty()) creation["instance"] = options_.instance;
    if (!cluster_.user.empty()) creation["owner"] = cluster_.user;
    for (const auto& [option, value] : locale) creation[option] = value;
    has_created_ = true;
    const Status created = co_await change("create", std::move(creation));
    if (created || !folded(created.error().message).contains("locale")) co_return created;
    co_return fail(
        created.error().code,
        "{}\nInstall that locale on all nodes, and restart them. Or give --locale C.UTF-8, by which text may "
        "sort differently than at the source.",
        created.error().message);
  }

  /// They take effect for later sessions, so not for the import's own.
  static Task<Status> apply_settings(Psql& target, std::string draft, std::vector<std::string> settings) {
    for (const std::string& setting : settings) {
      const Status set = co_await target.run(fmt::format("ALTER DATABASE {} {}", draft, setting));
      if (!set)
        co_return fail(set.error().code, "{}\nLog in as a superuser, or give --no-settings to leave them all out.",
                       set.error().message);
    }
    co_return Status();
  }

  Task<Status> fill_draft(std::string draft) {
    // The first login creates the instance and the role.
    CO_TRY_STATUS(co_await programs_->connect(cluster_.connection));
    CO_TRY(const bool exists, co_await database_exists());
    if (exists)
      co_return fail(ErrorCode::already_exists, "the database {} exists: choose another name with --as", database_);
    if (following_) {
      step_ = "checking the source";
      CO_TRY_STATUS(co_await following_->inspect());
    }
    step_ = "importing " + database_;
    CO_TRY(const DatabaseProperties properties, co_await read_properties());
    CO_TRY_STATUS(co_await create_draft(draft, properties.locale));
    CO_TRY(const auto target, co_await programs_->connect(cluster_.connection.to(draft)));
    CO_TRY_STATUS(co_await apply_settings(*target, draft, properties.settings));
    CO_TRY(const auto source, open_source());
    CO_TRY_STATUS(co_await copy(*source, *target, draft));
    // This fails if the script has left a transaction open.
    co_return co_await target->run("DISCARD ALL");
  }

  struct ScriptFile {
    Task<Status> send(Bytes script) {
      Buffers pieces;
      pieces.push_back(Buffer(std::move(script)));
      return finished(write_all(file.get(), pieces, path));
    }
    std::string path;
    Descriptor file;
  };

  /// `draft`: the target's name if it is a database of the cluster.
  template <class Source, class Target>
  Task<Status> copy(Source& source, Target& target, std::optional<std::string> draft) {
    for (bool has_ended = false; !has_ended;) {
      CO_TRY(const Bytes piece, co_await source.read());
      has_ended = piece.empty();
      bytes_ += piece.size();
      CO_TRY_STATUS(filter_.add(piece));
      Bytes script;
      while (true) {
        CO_TRY(const std::optional<DumpFilter::Line> line, filter_.next());
        if (!line) break;
        if constexpr (std::is_same_v<Target, Psql>) {
          if (line->extension && draft) {
            CO_TRY_STATUS(co_await target.send(std::exchange(script, {})));
            CO_TRY_STATUS(co_await prepare_extension(target, *draft, *line->extension));
          }
        }
        script += line->text;
      }
      CO_TRY_STATUS(co_await target.send(std::move(script)));
    }
    co_return filter_.check_complete();
  }

  /// Has the node create an extension that the session's role may not create.
  Task<Status> prepare_extension(Psql& target, std::string draft, DumpedExtension extension) {
    const std::string name = in_quotes(extension.name, '\'');
    CO_TRY(const bool needs_node,
           co_await target.holds(fmt::format(
               "current_setting('is_superuser') = 'off' AND {} IN (SELECT name FROM pg_available_extensions "
               "JOIN pg_available_extension_versions USING (name) "
               "WHERE version = default_version AND NOT installed AND superuser AND NOT trusted)",
               name)));
    if (!needs_node) co_return Status();
    const Status enabled =
        co_await change("extension", {{"database", draft}, {"name", extension.name}, {"schema", extension.schema}});
    if (enabled) co_return Status();
    co_return fail(enabled.error().code, "the extension {} needs a superuser: {}", extension.name,
                   enabled.error().message);
  }

  /// Without logins, connecting to a missing database would create it.
  Task<Status> check_database_exists() {
    if (!cluster_.user.empty()) co_return Status();
    CO_TRY(const bool exists, co_await database_exists());
    if (!exists) co_return fail(ErrorCode::not_found, "there is no database {}: see asterism db list", database_);
    co_return Status();
  }

  Task<Status> open_shards() {
    CO_TRY(shards_, co_await ShardedDump::open(*programs_, cluster_.connection.to(database_)));
    if (!shards_) co_return Status();
    filter_.leave_out_shards(shards_->instances());
    if (server_ || options_.outside.ends_with(".sql")) co_return Status();
    co_return fail(ErrorCode::unsupported, "a database with shards is exported as a script: end the name with .sql");
  }

  Task<Status> write_script_of_shards(std::string path) {
    CO_TRY(Descriptor file, open_file(path, OpenMode::create));
    ScriptFile target{.path = path, .file = std::move(file)};
    step_ = "exporting " + database_;
    CO_TRY_STATUS(co_await copy(*shards_, target, std::nullopt));
    co_return sync_data(target.file.get(), path);
  }

  Status check_no_file() const {
    if (!file_exists(options_.outside)) return {};
    return fail(ErrorCode::already_exists, "{} exists: remove it, or choose another name", options_.outside);
  }

  Status export_to_file() {
    const std::string draft = fmt::format("{}.{:08x}.part", options_.outside, core_.random().next() >> 32);
    Status done = await(shards_ ? write_script_of_shards(draft) : write_dump(draft));
    if (done) done = check_no_file();
    if (done) done = rename_path(draft, options_.outside);
    if (!done) (void)remove_file(draft);
    return done;
  }

  Task<Status> write_dump(std::string path) {
    const Connection source = cluster_.connection.to(database_);
    const char* format = options_.outside.ends_with(".sql") ? "--format=plain" : "--format=custom";
    CO_TRY(const auto dump, programs_->start({"pg_dump", "--no-owner", format, "--file=" + path}, &source));
    step_ = "exporting " + database_;
    while (true) {
      const Status ended = co_await with_timeout(show_every, dump->finish());
      if (const auto file = open_file(path, OpenMode::read)) bytes_ = size_of_file(file->get(), path).value_or(0);
      if (ended || ended.error().code != ErrorCode::timeout) co_return ended;
    }
  }

  Status export_to_server() {
    if (server_->database.empty()) server_->database = database_;
    const Status done = await(fill_server());
    if (!done && has_created_) clean_up(server_->database, drop_at_server());
    return done;
  }

  Task<Status> fill_server() {
    step_ = "connecting to the target";
    CO_TRY(const auto target, co_await programs_->connect_or_create(*server_, has_created_));
    CO_TRY(const bool is_empty, co_await target->is_empty());
    if (!is_empty && !has_created_)
      co_return fail(ErrorCode::already_exists, "the target's database {} is not empty", server_->database);
    step_ = "exporting " + database_;
    CO_TRY_STATUS(co_await target->run("BEGIN"));
    filter_.run_in_transaction();
    if (shards_) {
      CO_TRY_STATUS(co_await copy(*shards_, *target, std::nullopt));
    } else {
      CO_TRY(const auto source, dump_as_script(cluster_.connection.to(database_)));
      CO_TRY_STATUS(co_await copy(*source, *target, std::nullopt));
    }
    co_return co_await target->run("COMMIT");
  }

  Task<Status> drop_at_server() {
    CO_TRY(const auto session, co_await programs_->connect(server_->to(common_name)));
    co_return co_await session->run(fmt::format("DROP DATABASE {} (FORCE)", in_quotes(server_->database, '"')));
  }

  const TransferOptions& options_;
  std::string database_;  // in the cluster
  RealCore core_;
  std::optional<Connection> server_;  // none if the other side is a file
  ClusterPort cluster_;
  std::optional<RouteClient> routes_;
  std::optional<ClientPrograms> programs_;
  std::unique_ptr<ShardedDump> shards_;  // of an export, if the database has any
  DumpFilter filter_;
  bool has_created_ = false;  // a database that a failure must not leave behind
  FollowingImport::Signals signals_;
  std::optional<FollowingImport> following_;

  const Instant begun_ = core_.clock().now();
  Duration next_line_ = first_progress_line;  // counted from `begun_`
  std::string step_ = "waiting for the cluster's PostgreSQL";
  uint64_t bytes_ = 0;
};

void add_transfer_options(CLI::App& command, TransferOptions& options) {
  add_data_option(command, options.data);
  command.add_option("--user", options.user, "Log in to the cluster as this role");
  command.add_option("--password-file", options.password_file,
                     "File with the password in its first line; without it the terminal is asked");
  command.add_flag("--json", options.json, "Print JSON");
}

}  // namespace

void add_transfer_commands(CLI::App& db, Chosen& chosen) {
  const auto options = std::make_shared<TransferOptions>();
  CLI::App& in = *db.add_subcommand("import", "Copy a database from a running PostgreSQL or a dump into a new one");
  in.add_option("source", options->outside, "A URL, a conninfo, or a file of pg_dump")->required();
  in.add_option("--as", options->database, "The new database's name (that of the source's database or file)");
  in.add_option("--instance", options->instance, "The instance that gets it (main)");
  in.add_option("--locale", options->locale, "The new database's locale, such as C.UTF-8 (that of the source)");
  in.add_flag("--no-settings", options->no_settings, "Leave out what ALTER DATABASE has set at the source");
  in.add_flag("--follow", options->follow, "Apply the server's later writes too, until Ctrl-C");
  add_transfer_options(in, *options);
  in.footer(
      "PGPASSWORD or ~/.pgpass has the source's password.\n\nExamples:\n"
      "  asterism db import postgres://ada@old-host/shop\n  asterism db import postgres://ada@old-host/shop --follow\n"
      "  asterism db import shop.dump --as shop2");
  when_chosen(in, chosen, [options] { return Transfer(*options).import_database(); });

  CLI::App& out = *db.add_subcommand("export", "Copy a database into a dump, or into a running PostgreSQL");
  out.add_option("database", options->database, "The database in the cluster")->required();
  out.add_option("target", options->outside, "A URL, a conninfo, or a new file: plain if it ends in .sql, else custom")
      ->required();
  add_transfer_options(out, *options);
  out.footer(
      "PGPASSWORD or ~/.pgpass has the target's password.\n\nExamples:\n"
      "  asterism db export shop shop.dump\n  asterism db export shop postgres://ada@new-host/shop");
  when_chosen(out, chosen, [options] { return Transfer(*options).export_database(); });
}

}  // namespace asterism::databases
