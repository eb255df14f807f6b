#include "cli/backup/backup_retention.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <ranges>

#include "node/backup_schedule.h"

namespace asterism {

void add_keep_options(CLI::App& command, KeepRule& rule) {
  const CLI::Range range(1, static_cast<int>(BackupSchedule::keep_max));
  command.add_option("--keep", rule.newest, "After a complete backup, delete those before the newest N complete ones")
      ->check(range);
  command.add_option("--keep-daily", rule.days, "Likewise, but keep the last complete backup of each of N days")
      ->check(range);
}

bool KeepCounter::keeps(WallTime taken, bool is_complete) {
  const bool is_among_newest = complete_ < std::max<uint32_t>(rule_.newest, 1);
  if (!is_complete) return is_among_newest;
  ++complete_;
  const int64_t day = taken.us / (24h / 1us);
  const bool is_last_of_day = kept_days_.size() < rule_.days && kept_days_.insert(day).second;
  return is_among_newest || is_last_of_day;
}

Result<BackupRetention> plan_retention(const BackupFolder& folder, KeepRule rule,
                                       std::span<const std::string> not_built) {
  TRY(const std::vector<uint32_t> numbers, folder.numbers());
  BackupRetention plan;
  std::set<std::string> kept_ids, kept_services;
  KeepCounter counter(rule);
  for (const uint32_t number : std::views::reverse(numbers)) {
    const Result<BackupManifest> manifest = folder.read_manifest(number);
    if (!manifest)
      return fail(manifest.error().code, "{}; --keep deletes nothing until --delete {} has removed it",
                  manifest.error().message, number);
    std::vector<std::string> only_here;
    for (const auto& [id, what] : manifest->unreplicated())
      if (kept_ids.insert(id).second) only_here.push_back(what);
    for (const BackupManifest::Part& part : manifest->parts)
      if (std::ranges::count(not_built, part.service) > 0 && kept_services.insert(part.service).second)
        only_here.push_back("the service " + part.service);
    if (counter.keeps(WallTime{manifest->taken_us}, manifest->lacking.empty())) continue;
    if (only_here.empty())
      plan.deleted.push_back(number);
    else
      plan.notes.push_back(
          fmt::format("backup {0} stays, since no later one has {1}: restore that, or say --delete {0}", number,
                      fmt::join(only_here, ", ")));
  }
  std::ranges::reverse(plan.deleted);
  return plan;
}

}  // namespace asterism
