#include <CLI/CLI.hpp>
#include <boost/json.hpp>
#include <csignal>

#include "cli/backup/backup_retention.h"
#include "cli/backup/backup_run.h"
#include "cli/backup/commands.h"
#include "engine/base/calendar.h"
#include "front/command/output.h"
#include "front/command/run_task.h"
#include "front/service/services.h"

namespace asterism {

namespace {

struct BackupOptions {
  std::string data = default_data_folder;
  std::string folder;
  PlaceOptions place;
  KeepRule rule;
  std::vector<uint32_t> deleted;
  bool is_new_cluster = false;
  bool list = false, verify = false;
  bool json = false;
};

/// "2026-11-23T05:10:51Z"
std::string backup_time(int64_t us) { return format_utc("%Y-%m-%dT%H:%M:%SZ", {us}); }

boost::json::object describe_backup(const BackupManifest& manifest) {
  return {{"backup", manifest.number},
          {"cluster", manifest.cluster},
          {"taken_us", manifest.taken_us},
          {"bytes", manifest.bytes()},
          {"complete", manifest.lacking.empty()},
          {"lacking", boost::json::value_from(manifest.lacking)}};
}

void print_deleted(const std::vector<uint32_t>& numbers) {
  if (!numbers.empty()) print_line(fmt::format("Deleted: backup {}", fmt::join(numbers, ", ")));
}

void print_backup(const BackupOptions& options, const BackupRun& run, const BackupRetention& retention, Duration took) {
  std::vector<std::string> notes = run.notes();
  std::ranges::copy(retention.notes, std::back_inserter(notes));
  const BackupManifest& manifest = run.manifest();
  std::map<std::string, uint64_t> saved, copied = run.copied();
  for (const BackupManifest::Part& part : manifest.parts) saved[part.service] += part.bytes;
  if (options.json) {
    boost::json::object line = describe_backup(manifest);
    uint64_t copied_bytes = 0;
    for (const auto& [service, bytes] : copied) copied_bytes += bytes;
    line["copied_bytes"] = copied_bytes;
    line["services"] = boost::json::value_from(saved);
    line["notes"] = boost::json::value_from(notes);
    line["deleted"] = boost::json::value_from(retention.deleted);
    return print_line(boost::json::serialize(line));
  }
  print_line(fmt::format("Backup {} in {}, {}, took {:.1f} s", manifest.number, printable(options.folder),
                         backup_time(manifest.taken_us), static_cast<double>(took / 1ms) / 1000));
  print_line(dim(fmt::format("  {:<14}{:>10}{:>10}", "service", "saved", "copied")));
  for (const auto& [service, bytes] : saved)
    print_line(fmt::format("  {:<14}{:>10}{:>10}", printable(service), size_text(bytes), size_text(copied[service])));
  print_deleted(retention.deleted);
  for (const std::string& note : notes) print_error(printable(note));
}

/// A backup that did not fit must not keep a smaller one from fitting.
Status give_room_back(BackupFolder& folder, const Error& full) {
  TRY_STATUS(folder.remove({}));
  return fail(full.code,
              "{}. What this backup had copied is deleted again; asterism backup {} --delete N deletes backup N",
              full.message, folder.path());
}

Result<BackupRetention> apply_rule(BackupFolder& folder, KeepRule rule, std::span<const std::string> not_built) {
  TRY(BackupRetention retention, plan_retention(folder, rule, not_built));
  TRY_STATUS(folder.remove(retention.deleted));
  return retention;
}

Status delete_backups(const BackupOptions& options) {
  TRY(const BackupPlace place, BackupPlace::find(options.folder, options.place));
  // Opening it to write would create a mistyped folder.
  TRY_STATUS(BackupFolder::open_to_read(place));
  TRY(BackupFolder folder, BackupFolder::open_to_write(place));
  TRY_STATUS(folder.remove(options.deleted));
  if (options.json)
    print_line(boost::json::serialize(boost::json::object{{"deleted", boost::json::value_from(options.deleted)}}));
  else
    print_deleted(options.deleted);
  return {};
}

Status take_backup(const BackupOptions& options) {
  TRY(const BackupPlace place, BackupPlace::find(options.folder, options.place));
  RealCore core;
  TRY(BackupClient client, BackupClient::open(core, options.data));
  TRY(BackupFolder folder, BackupFolder::open_to_write(place));
  BackupRun run(core, client, folder, !options.json);
  bool interrupted = false;
  core.on_signals({SIGINT, SIGTERM}, [&](int) { interrupted = true; });
  const Instant begun = core.executor().now();
  const std::optional<Status> done = run_task(core, run.run(options.is_new_cluster), &interrupted);
  if (!done) return fail(ErrorCode::closed, "interrupted: the same command again copies only what is still missing");
  if (!*done && done->error().code == ErrorCode::no_space) return give_room_back(folder, done->error());
  TRY_STATUS(*done);
  const bool deletes = options.rule.deletes() && run.manifest().lacking.empty();
  const Result<BackupRetention> retention =
      deletes ? apply_rule(folder, options.rule, run.not_built()) : BackupRetention();
  print_backup(options, run, retention.value_or(BackupRetention()), core.executor().now() - begun);
  for (const std::string& what : run.manifest().lacking) print_error("not saved: " + printable(what));
  if (!run.manifest().lacking.empty())
    return fail(ErrorCode::unavailable, "backup {} is incomplete: asterism status says what helps",
                run.manifest().number);
  TRY_STATUS(retention);
  return {};
}

/// Returns the first error of a chunk. `checked` has the chunks that are whole.
Status verify_chunks(const BackupFolder& folder, const BackupManifest& manifest, std::set<std::string>& checked,
                     ProgressBar& bar) {
  uint64_t bytes = 0;
  for (const BackupManifest::Part& part : manifest.parts)
    for (const std::string& hash : part.chunks) {
      if (checked.contains(hash)) continue;
      TRY(const Bytes chunk, folder.read_chunk(hash));
      checked.insert(hash);
      bytes += chunk.size();
      bar.show(-1, fmt::format("backup {}  {} verified", manifest.number, byte_words(bytes)));
    }
  return {};
}

void print_listed(const BackupOptions& options, uint32_t number, const Result<BackupManifest>& manifest) {
  if (options.json) {
    const boost::json::object line = manifest
                                         ? describe_backup(*manifest)
                                         : boost::json::object{{"backup", number}, {"error", manifest.error().message}};
    return print_line(boost::json::serialize(line));
  }
  if (!manifest) return print_line(fmt::format("  {:>6}  {}", number, printable(manifest.error().message)));
  print_line(fmt::format("  {:>6}  {}{:>10}  {}{}", number, backup_time(manifest->taken_us),
                         size_text(manifest->bytes()), manifest->lacking.empty() ? "complete" : "incomplete",
                         options.verify ? ", verified" : ""));
}

Status list_backups(const BackupOptions& options) {
  TRY(const BackupPlace place, BackupPlace::find(options.folder, options.place));
  TRY(const BackupFolder folder, BackupFolder::open_to_read(place));
  TRY(const std::vector<uint32_t> numbers, folder.numbers());
  if (numbers.empty()) return fail(ErrorCode::not_found, "no backup into {} has ended", options.folder);
  if (!options.json) print_line(dim(fmt::format("  {:>6}  {:<20}{:>10}  {}", "backup", "taken", "saved", "state")));
  std::set<std::string> checked;
  ProgressBar bar(!options.json);
  bool is_damaged = false;
  for (const uint32_t number : numbers) {
    Result<BackupManifest> manifest = folder.read_manifest(number);
    if (manifest && options.verify)
      if (const Status whole = verify_chunks(folder, *manifest, checked, bar); !whole) manifest = fail(whole.error());
    bar.clear();
    // A bucket that does not answer is not damaged.
    if (!manifest && manifest.error().code == ErrorCode::unavailable) return fail(manifest.error());
    print_listed(options, number, manifest);
    is_damaged |= !manifest;
  }
  if (is_damaged && is_bucket_url(options.folder))
    return fail(ErrorCode::corrupt,
                "a backup is damaged: delete the damaged chunk, and the next backup copies it again");
  if (is_damaged) return fail(ErrorCode::corrupt, "a backup is damaged: the next one copies again what it needs of it");
  return {};
}

std::string backup_help() {
  std::string help =
      "Saves all services, users and settings of a running cluster, also while a minority of its nodes is down. Only\n"
      "what the folder lacks is copied. asterism restore FOLDER brings it back into a cluster of any size.\n"
      "asterism backup-schedule has the cluster take backups by itself.\n";
  for (const ServiceDescriptor& service : all_services())
    if (!service.backup.left_out_because.empty())
      help += fmt::format("Left out are {}: {}.\n", service.name, service.backup.left_out_because);
  return help +
         "Exit status: 0, 1 if the backup is incomplete or has failed.\n\nExample: asterism backup /mnt/backups --keep "
         "7";
}

}  // namespace

void add_backup(CLI::App& app, Chosen& chosen) {
  auto options = std::make_shared<BackupOptions>();
  CLI::App* backup = app.add_subcommand("backup", "Save everything that the cluster holds into a folder or a bucket");
  backup
      ->add_option("folder", options->folder,
                   "A new or empty folder, or one with earlier backups; or s3://BUCKET/PREFIX")
      ->required();
  add_data_option(*backup, options->data);
  add_keep_options(*backup, options->rule);
  backup->add_flag("--list", options->list, "Take no backup: list those in the folder")
      ->excludes("--keep", "--keep-daily");
  backup->add_flag("--verify", options->verify, "Take no backup: read and check those in the folder")
      ->excludes("--keep", "--keep-daily");
  backup->add_option("--delete", options->deleted, "Take no backup: delete those with these numbers")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->excludes("--keep", "--keep-daily", "--list", "--verify");
  backup->add_flag("--new-cluster", options->is_new_cluster,
                   "Go on although the folder's backups are of another cluster");
  backup->add_flag("--json", options->json, "Print a line of JSON for each backup, and no progress");
  add_place_options(*backup, options->place);
  backup->footer(backup_help());
  when_chosen(*backup, chosen, [options] {
    if (!options->deleted.empty()) return delete_backups(*options);
    return options->list || options->verify ? list_backups(*options) : take_backup(*options);
  });
}

}  // namespace asterism
