#include "cli/backup/backup_retention.h"

#include <algorithm>
#include <ranges>

namespace asterism {

Result<BackupRetention> plan_retention(const BackupFolder& folder, size_t count,
                                       std::span<const std::string> not_built) {
  TRY(const std::vector<uint32_t> numbers, folder.numbers());
  BackupRetention plan;
  std::set<std::string> kept_ids, kept_services;
  size_t complete = 0;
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
    if (complete < count)
      complete += manifest->lacking.empty();
    else if (only_here.empty())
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
