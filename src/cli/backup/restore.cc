#include <CLI/CLI.hpp>
#include <boost/json.hpp>
#include <cctype>
#include <csignal>

#include "cli/backup/backup_part.h"
#include "cli/backup/backup_restore.h"
#include "cli/backup/commands.h"
#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "front/config/further_nodes.h"
#include "front/service/services.h"
#include "services/tables/cli/cql_access.h"
#include "services/tables/cli/restore_run.h"
#include "services/tables/service/descriptor.h"

namespace asterism {
namespace {

struct RestoreArguments {
  RestoreOptions options;
  std::string consistency = "QUORUM";
  BackupChoice choice;
  PlaceOptions place;
  std::map<std::string, std::string> items;  // of options such as --topic, by their service
  std::optional<std::string> new_name;
  bool resumes = false, abandons = false;

  bool names_backup() const { return options.folders.size() == 1 && BackupFolder::is_at(options.folders.front()); }
};

/// Turns --table, --topic and the like into the choice's service and item. Errors: invalid_argument.
Status choose_item(RestoreArguments& given) {
  const RestoreOptions& options = given.options;
  BackupChoice& choice = given.choice;
  std::map<std::string, std::string> items = given.items;
  std::erase_if(items, [](const auto& each) { return each.second.empty(); });
  for (const ServiceDescriptor& service : all_services())
    if (const auto item = items.find(std::string(service.name)); item != items.end())
      item->second.insert(0, service.backup.item_prefix);
  if (!given.names_backup()) {
    const bool chooses = !items.empty() || !choice.service.empty() || choice.number != 0;
    if (!chooses && !choice.replace && !given.resumes && given.place.key_file.empty()) return {};
    return fail(ErrorCode::invalid_argument, "{} is no folder of asterism backup, which the options given are for",
                options.folders.front());
  }
  if (options.merges) return fail(ErrorCode::invalid_argument, "--merge is for snapshots, and this is a backup");
  const std::string tables(tables::describe_tables().name);
  if (!options.keyspace.empty()) items[tables] = options.keyspace + (options.table.empty() ? "" : "/" + options.table);
  if (options.schema_only && choice.replace)
    return fail(ErrorCode::invalid_argument, "--schema-only with --replace would leave the tables empty");
  choice.only_missing = options.schema_only;
  if (options.schema_only) items.try_emplace(tables);
  if (!choice.service.empty()) items.try_emplace(choice.service);
  if (items.size() > 1) return fail(ErrorCode::invalid_argument, "the options choose data of several services");
  if (items.empty()) return {};
  std::tie(choice.service, choice.item) = *items.begin();
  while (choice.item.ends_with('/')) choice.item.pop_back();
  return {};
}

/// Errors: invalid_argument.
Result<std::string> new_table_name(const RestoreOptions& options, std::string_view name) {
  constexpr size_t table_name_bytes_max = 48;
  if (name.starts_with(options.keyspace + ".")) name.remove_prefix(options.keyspace.size() + 1);
  const bool is_plain = std::ranges::all_of(name, [](uint8_t c) { return std::isalnum(c) != 0 || c == '_'; });
  if (is_plain && !name.empty() && name.size() <= table_name_bytes_max) return std::string(name);
  return fail(ErrorCode::invalid_argument,
              "a table is restored within its keyspace, under a name of 1 to {} letters, digits and underscores",
              table_name_bytes_max);
}

/// "--table, --queue or --directory"
std::string renamable_options() {
  std::vector<std::string> options{"--table"};
  for (const ServiceDescriptor& service : all_services())
    if (service.backup.is_renamable) options.push_back(fmt::format("--{}", service.backup.item));
  if (options.size() == 1) return options.front();
  return fmt::format("{} or {}", fmt::join(options.begin(), options.end() - 1, ", "), options.back());
}

/// Turns --as into the choice's new item. Errors: invalid_argument.
Status choose_new_name(RestoreArguments& given) {
  if (!given.new_name) return {};
  BackupChoice& choice = given.choice;
  RestoreOptions& options = given.options;
  if (!options.table.empty()) {
    TRY(options.new_table, new_table_name(options, *given.new_name));
    choice.new_item = options.keyspace + "/" + options.new_table;
    return {};
  }
  const auto service = std::ranges::find(all_services(), choice.service, &ServiceDescriptor::name);
  if (choice.item.empty() || service == all_services().end() || !service->backup.is_renamable)
    return fail(ErrorCode::invalid_argument, "--as renames one {}, and not /", renamable_options());
  choice.new_item = *given.new_name;
  while (choice.new_item.ends_with('/')) choice.new_item.pop_back();
  if (choice.new_item.empty()) return fail(ErrorCode::invalid_argument, "--as needs a name, which cannot be /");
  return {};
}

/// Errors: invalid_argument.
Status check_restore(RestoreArguments& given) {
  RestoreOptions& options = given.options;
  if (!cql::wire::parse(given.consistency, options.consistency))
    return fail(ErrorCode::invalid_argument, "{} is no consistency level: try ONE, QUORUM or ALL", given.consistency);
  if (options.consistency == tables::Consistency::serial || options.consistency == tables::Consistency::local_serial)
    return fail(ErrorCode::invalid_argument, "{} is no level for writes: try ONE, QUORUM or ALL", given.consistency);
  // Any other level can be out of reach although all nodes are up, and the tables would stay empty.
  constexpr std::array reachable{tables::Consistency::one, tables::Consistency::quorum, tables::Consistency::all};
  if ((given.choice.replace || given.resumes) && std::ranges::count(reachable, options.consistency) == 0)
    return fail(ErrorCode::invalid_argument, "--replace writes at ONE, QUORUM or ALL, and not at {}",
                given.consistency);
  if (const size_t dot = options.table.find('.'); dot != std::string::npos && options.keyspace.empty()) {
    options.keyspace = options.table.substr(0, dot);
    options.table = options.table.substr(dot + 1);
  }
  if (!options.table.empty() && options.keyspace.empty())
    return fail(ErrorCode::invalid_argument, "--table needs its keyspace: --table KEYSPACE.TABLE");
  TRY_STATUS(choose_item(given));
  return choose_new_name(given);
}

void print_restored(const BackupRestore& restore, const RestoreRun& tables, bool json, Duration took) {
  std::vector<std::string> notes = tables.notes();
  std::ranges::copy(restore.notes(), std::back_inserter(notes));
  const std::vector<std::string>& services = restore.restored_services();
  if (json)
    return print_line(boost::json::serialize(boost::json::object{{"event", "restored"},
                                                                 {"backup", restore.manifest().number},
                                                                 {"services", boost::json::value_from(services)},
                                                                 {"rows", tables.rows()},
                                                                 {"notes", boost::json::value_from(notes)}}));
  for (const std::string& note : notes) print_error(printable(note));
  const std::string restored = services.empty() ? "it holds no data" : fmt::to_string(fmt::join(services, ", "));
  print_line(fmt::format("Backup {} is restored in {:.1f} s: {}", restore.manifest().number,
                         static_cast<double>(took / 1ms) / 1000, printable(restored)));
}

/// What is replaced is deleted first, and a new table or topic may get its replicas on any member.
Status check_all_up(const std::string& data) {
  TRY(std::vector<NodeAnswer> answers, ask_status(data));
  add_other_members(answers);
  for (const NodeAnswer& answer : answers)
    if (std::string_view(state_word(answer, answers)) == "down")
      return fail(ErrorCode::unavailable,
                  "{} is down, and --replace might delete what it cannot write again: start or remove that node first; "
                  "nothing was restored",
                  answer.config.name);
  return {};
}

/// The open restore of one of the folder's backups; of the given number, unless that is 0.
Result<RestoreProgress> find_resumed(RealCore& core, BackupClient& client, const BackupFolder& folder,
                                     uint32_t number) {
  TRY(const std::vector<RestoreProgress> open, *run_task(core, find_open_restores(client)));
  for (const RestoreProgress& each : open) {
    if (number != 0 && number != each.choice.number) continue;
    const Result<BackupManifest> manifest = folder.read_manifest(each.choice.number);
    if (manifest && manifest->taken_us == each.taken_us) return each;
  }
  return fail(ErrorCode::not_found, "no restore from {} was interrupted: asterism status shows those that were",
              folder.path());
}

Status abandon_restores(const RestoreOptions& options) {
  RealCore core;
  TRY(BackupClient client, BackupClient::open(core, options.data));
  TRY(const std::vector<RestoreProgress> open, *run_task(core, find_open_restores(client)));
  if (open.empty()) return fail(ErrorCode::not_found, "all restores have ended: there is none to abandon");
  for (const RestoreProgress& each : open) {
    TRY_STATUS(*run_task(core, end_restore(client, each.id(), RestoreEnd::abandoned)));
    if (options.json) {
      print_line(boost::json::serialize(boost::json::object{{"event", "abandoned"},
                                                            {"backup", each.choice.number},
                                                            {"services", boost::json::value_from(each.finished)},
                                                            {"partial", each.service}}));
      continue;
    }
    print_line(fmt::format("The restore of backup {} is abandoned. Its data stays, and its applications are stopped",
                           each.choice.number));
    if (!each.finished.empty()) print_line(printable(fmt::format("  whole: {}", fmt::join(each.finished, ", "))));
    if (!each.service.empty()) print_line(printable("  in part: " + each.service));
  }
  return {};
}

const char* advice_after_failure(const BackupRestore& restore, bool resumes) {
  if (restore.is_recorded() || resumes)
    return "a part is restored, and rests: mend the cause, and repeat the command with --replace; or go on with "
           "asterism restore FOLDER --resume; or give up with asterism restore --abandon";
  return restore.has_begun() ? "a part is restored: mend the cause, and repeat the command with --replace"
                             : "nothing was restored";
}

Result<BackupFolder> open_restored_folder(const RestoreArguments& given) {
  TRY(const BackupPlace place, BackupPlace::find(given.options.folders.front(), given.place));
  Result<BackupFolder> folder = BackupFolder::open_to_read(place);
  if (!folder) return fail(folder.error().code, "{}; nothing was restored", folder.error().message);
  return folder;
}

Status restore_backup(RestoreArguments given) {
  if (given.choice.replace || given.resumes) TRY_STATUS(check_all_up(given.options.data));
  RealCore core;
  TRY(const BackupFolder folder, open_restored_folder(given));
  TRY(BackupClient client, BackupClient::open(core, given.options.data));
  RestoreProgress progress{.choice = given.choice, .replicas = given.options.replicas};
  if (given.resumes) {
    TRY(progress, find_resumed(core, client, folder, given.choice.number));
    given.options.replicas = progress.replicas;
    // The item of tables is KEYSPACE or KEYSPACE/TABLE.
    const std::string& item = progress.choice.item;
    const size_t slash = item.find('/');
    given.options.keyspace = item.substr(0, slash);
    given.options.table = slash == std::string::npos ? "" : item.substr(slash + 1);
    const std::string& new_item = progress.choice.new_item;
    given.options.new_table = new_item.substr(new_item.find('/') + 1);
  }
  BackupRestore restore(core, client, folder, std::move(progress), !given.options.json);
  RestoreRun tables(core, given.options);
  const auto restore_rows = [&](std::vector<const BackupManifest::Part*> parts, bool checks) -> Task<Status> {
    std::vector<std::unique_ptr<SavedNode>> nodes;
    for (const BackupManifest::Part* part : parts) {
      CO_TRY(nodes.emplace_back(), open_backup_part(folder, *part));
    }
    if (checks) co_return co_await tables.check(std::move(nodes));
    co_return co_await tables.run(std::move(nodes), [&] { return restore.keep_claim(); });
  };
  bool interrupted = false;
  core.on_signals({SIGINT, SIGTERM}, [&](int) { interrupted = true; });
  const Instant begun = core.executor().now();
  const std::optional<Status> done = run_task(core, restore.run(restore_rows), &interrupted);
  if (!done || !*done)
    return fail(ErrorCode::unavailable, "{}; {}", done ? done->error().message : "interrupted",
                advice_after_failure(restore, given.resumes));
  print_restored(restore, tables, given.options.json, core.executor().now() - begun);
  return {};
}

/// The snapshot of a machine's first node stands for those of its further nodes too.
void add_snapshots_of_further_nodes(std::vector<std::string>& folders) {
  std::vector<std::string> named;
  for (const std::string& folder : folders) named.push_back(absolute_path(folder).value_or(folder));
  for (const std::string& folder : named) {
    const size_t inside = folder.rfind("/data/snapshots/");
    if (inside == std::string::npos) continue;
    NodeConfig first;
    first.data_folder = folder.substr(0, inside);
    for (uint32_t core = 2; core <= cores_max; ++core) {
      std::string further = further_folder(first, core) + folder.substr(inside);
      if (file_exists(further) && std::ranges::count(named, further) == 0) folders.push_back(std::move(further));
    }
  }
}

int run_restore(RestoreArguments& given) {
  if (given.abandons) {
    const Status abandoned = abandon_restores(given.options);
    if (!abandoned) print_error(abandoned.error().message);
    return abandoned ? 0 : 1;
  }
  for (const std::string& folder : given.options.folders) {
    if (given.names_backup() && is_bucket_url(folder)) continue;
    if (const auto names = list_folder(folder); !names) {
      print_error(printable(fmt::format("{} is no folder of a backup or snapshot: {}", folder, names.error().message)));
      return 1;
    }
  }
  if (Status right = check_restore(given); !right) {
    print_error(right.error().message);
    return 2;
  }
  if (given.names_backup()) {
    const Status restored = restore_backup(given);
    if (!restored) print_error(restored.error().message);
    return restored ? 0 : 1;
  }
  add_snapshots_of_further_nodes(given.options.folders);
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
  if (run.begun()) print_error("the rows written so far stay; the same command with --merge is safe and writes it all");
  return 1;
}

/// After the other options. A restore that is resumed keeps the choices with which it began.
void add_resume_and_abandon(CLI::App& restore, RestoreArguments& given) {
  CLI::Option* resume =
      restore.add_flag("--resume", given.resumes, "Go on with an interrupted restore from the folder");
  CLI::Option* abandon =
      restore.add_flag("--abandon", given.abandons, "Give up all restores that have not ended; takes no folder");
  abandon->excludes(resume)->excludes("folder", "--backup");
  std::vector<std::string> choices{"--replace",  "--service",     "--keyspace", "--table",
                                   "--replicas", "--schema-only", "--as"};
  for (const ServiceDescriptor& service : all_services())
    if (!service.backup.item.empty()) choices.push_back(fmt::format("--{}", service.backup.item));
  for (const std::string& name : choices) restore.get_option(name)->excludes(resume)->excludes(abandon);
}

}  // namespace

void add_restore(CLI::App& app, Chosen& chosen) {
  auto given = std::make_shared<RestoreArguments>();
  RestoreOptions& options = given->options;
  CLI::App* restore =
      app.add_subcommand("restore", "Restore a backup, or a snapshot's tables, into a running cluster of any size");
  restore->add_option("folder", options.folders,
                      "The folder or bucket of asterism backup; or data/snapshots/NAME of each node");
  add_data_option(*restore, options.data, "The folder of the cluster to restore into");
  restore->add_option("--backup", given->choice.number, "The number of the backup, if not the newest")
      ->check(CLI::PositiveNumber);
  restore->add_flag("--replace", given->choice.replace, "Overwrite what the cluster has under the backup's names");
  restore->add_flag("--merge", options.merges, "Write a snapshot into tables that exist; their later changes win");
  restore->add_option("--service", given->choice.service, "Only this service of the backup, or users, or settings");
  for (const ServiceDescriptor& service : all_services())
    if (const std::string item(service.backup.item); !item.empty())
      restore->add_option("--" + item, given->items[std::string(service.name)], "Only this " + item + " of the backup");
  restore->add_option("--keyspace", options.keyspace, "Only this keyspace");
  restore->add_option("--table", options.table, "KEYSPACE.TABLE: only this table");
  restore->add_option("--as", given->new_name, "Another name for what one " + renamable_options() + " chooses");
  restore->add_option("--consistency", given->consistency, "How many replicas acknowledge each row")
      ->capture_default_str();
  restore
      ->add_option("--replicas", options.replicas,
                   "In each datacenter, of keyspaces that are missing (as many as they had)")
      ->check(CLI::Range(1, 64));
  restore->add_flag("--schema-only", options.schema_only, "Make missing keyspaces, types and tables, and no rows");
  restore->add_option("--concurrency", options.concurrency, "Bundles of 256 KiB under way at once")
      ->check(CLI::Range(1, 256))
      ->capture_default_str();
  restore->add_flag("--json", options.json, "Print the outcome as one line of JSON, and no progress");
  add_resume_and_abandon(*restore, *given);
  add_place_options(*restore, given->place);
  restore->footer(
      "Folders are only read, and checked before anything is written. A backup overwrites nothing without --replace.\n"
      "A snapshot needs --merge for tables that exist. Every cell keeps its timestamp, so later writes and deletions\n"
      "win, and rows that are not in the snapshot stay.\n" +
      left_out_help() + " Exit status: 0, 1 after an error, 2 for wrong usage.");
  restore->callback([given, &chosen] {
    if (given->options.folders.empty() && !given->abandons) throw CLI::RequiredError("folder");
    chosen = [given] { return run_restore(*given); };
  });
}

}  // namespace asterism
