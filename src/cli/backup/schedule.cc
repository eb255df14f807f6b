// asterism backup-schedule set, show and remove.
#include <CLI/CLI.hpp>
#include <boost/json.hpp>

#include "cli/backup/backup_client.h"
#include "cli/backup/backup_retention.h"
#include "cli/backup/commands.h"
#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "front/command/run_task.h"
#include "front/command/since.h"
#include "front/http/json_members.h"

namespace asterism {
namespace {

struct BackupScheduleOptions {
  std::string data = default_data_folder;
  std::string folder, every;
  PlaceOptions place;
  KeepRule rule;
  bool is_unencrypted = false, is_new_cluster = false;
  bool json = false;
};

/// None unless it is like "90s" or "6h", and within the limits.
std::optional<uint32_t> interval_seconds(const std::string& text) {
  const int64_t seconds = -parse_since(text, 0).value_or(0) / 1'000'000;
  if (seconds < 1 || seconds > BackupSchedule::every_s_max) return std::nullopt;
  return static_cast<uint32_t>(seconds);
}

/// Names at once what would fail every run: the credentials, the key, a folder with other files.
Status check_scheduled_place(const BackupPlace& place) {
  // The folder lies on the cluster's machines.
  if (is_server_chosen() && !is_bucket_url(place.path)) return {};
  TRY(const std::unique_ptr<BackupStore> store, place.open_store());
  TRY(const BackupStore::Contents contents, store->contents());
  if (contents == BackupStore::Contents::other_files)
    return fail(ErrorCode::invalid_argument, "{} holds other files: name a new or empty folder", place.path);
  if (contents == BackupStore::Contents::backups) TRY_STATUS(BackupFolder::open_to_read(place));
  return {};
}

Result<BackupSchedule> schedule_of(const BackupScheduleOptions& options) {
  TRY(BackupPlace place, BackupPlace::find(options.folder, options.place));
  if (place.key.has_value() == options.is_unencrypted)
    return fail(ErrorCode::invalid_argument,
                "give either a key (openssl rand -hex 32 > FILE, and then --key-file FILE) or --unencrypted");
  // The nodes have another working directory. For a cluster elsewhere this one means nothing, and its node refuses.
  if (!is_bucket_url(place.path) && !is_server_chosen()) {
    TRY(place.path, absolute_path(place.path));
  }
  if (!place.s3.authority.empty()) {
    TRY(place.s3.authority, absolute_path(place.s3.authority));
  }
  TRY_STATUS(check_scheduled_place(place));
  return BackupSchedule{.folder = place.path,
                        .every_s = interval_seconds(options.every).value(),
                        .keep = options.rule.newest,
                        .keep_daily = options.rule.days,
                        .is_new_cluster = options.is_new_cluster,
                        .variables = place.variables()};
}

void print_backup_schedule(const boost::json::object& schedule) {
  if (schedule.empty()) return print_line("The cluster has no schedule of backups");
  print_line("Backups " + text_member(schedule, "summary"));
  std::vector<std::string> kept;
  if (const int64_t newest = integer_member(schedule, "keep")) kept.push_back(fmt::format("the newest {}", newest));
  if (const int64_t days = integer_member(schedule, "keep_daily"))
    kept.push_back("one a day for " + plural(days, "day"));
  if (kept.empty()) kept.emplace_back("all");
  print_line(fmt::format("  {} {}", dim("keeps"), fmt::join(kept, ", and ")));
  print_line(fmt::format("  {} {}", dim("encrypted"), flag_member(schedule, "encrypted") ? "yes" : "no"));
  const boost::json::value* last = schedule.if_contains("last");
  if (last == nullptr || !last->is_object() || !last->get_object().contains("error")) return;
  print_line(fmt::format("  {} on {}: {}", coloured("failed", Colour::yellow), text_member(last->get_object(), "node"),
                         text_member(last->get_object(), "error")));
}

/// Sends a request of node/backups.h, and prints the schedule that the cluster has afterwards.
Status ask_about_schedule(const BackupScheduleOptions& options, const char* action, Bytes payload = {}) {
  RealCore core;
  TRY(BackupClient client, BackupClient::open(core, options.data));
  TRY_STATUS(*run_task(core, client.connect()));
  TRY(const BackupMessage answer, *run_task(core, client.call({{"do", action}}, std::move(payload))));
  if (options.json)
    print_line(boost::json::serialize(answer.head));
  else
    print_backup_schedule(answer.head);
  return {};
}

Status set_backup_schedule(const BackupScheduleOptions& options) {
  TRY(const BackupSchedule schedule, schedule_of(options));
  TRY_STATUS(ask_about_schedule(options, "schedule", schedule.encode()));
  if (!options.is_unencrypted && !options.json)
    print_error("keep a copy of the key away from the cluster: it never shows the key, and a restore needs it");
  return {};
}

void add_schedule_options(CLI::App& set, BackupScheduleOptions& options) {
  set.add_option("folder", options.folder, "s3://BUCKET/PREFIX, or a folder that all machines share")->required();
  set.add_option("--every", options.every, "From one backup's begin to the next: 15m, 6h, 1d")
      ->check(
          [](const std::string& text) { return interval_seconds(text) ? std::string() : "write 1s to 366d, like 6h"; })
      ->type_name("TIME")
      ->required();
  add_keep_options(set, options.rule);
  add_place_options(set, options.place);
  set.add_flag("--unencrypted", options.is_unencrypted, "Use no key");
  set.add_flag("--new-cluster", options.is_new_cluster, "Go on although the folder's backups are of another cluster");
  set.footer(
      "The first backup begins at once. The cluster stores the key and the credentials, and never shows them.\n\n"
      "Example: asterism backup-schedule set s3://vault/shop --every 1h --keep 24 --keep-daily 30 --key-file key");
}

}  // namespace

void add_backup_schedule(CLI::App& app, Chosen& chosen) {
  auto options = std::make_shared<BackupScheduleOptions>();
  CLI::App* schedule = app.add_subcommand("backup-schedule", "Have the cluster take backups by itself");
  schedule->require_subcommand(1);
  CLI::App* set = schedule->add_subcommand("set", "Set the schedule, or replace it");
  CLI::App* show = schedule->add_subcommand("show", "Show the schedule, and how its last backup went");
  CLI::App* remove = schedule->add_subcommand("remove", "Remove the schedule; its backups stay");
  add_schedule_options(*set, *options);
  for (CLI::App* command : {set, show, remove}) {
    add_data_option(*command, options->data);
    command->add_flag("--json", options->json, "Print the schedule as one line of JSON");
  }
  when_chosen(*set, chosen, [options] { return set_backup_schedule(*options); });
  when_chosen(*show, chosen, [options] { return ask_about_schedule(*options, "scheduled"); });
  when_chosen(*remove, chosen, [options] { return ask_about_schedule(*options, "unschedule"); });
}

}  // namespace asterism
