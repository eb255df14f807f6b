// Makes the roles of a cluster with logins need grants, and first grants them what their stored things use.
#include "engine/runtime/timeout.h"
#include "front/access/resource_pattern.h"
#include "node/node_parts.h"

namespace asterism {

static constexpr Duration require_grants_limit = 10s, require_grants_pause = 1s;
/// A role with more paths, or a longer one, gets a grant on all files.
static constexpr size_t granted_paths_max = 1000, granted_path_bytes_max = 1000;

Task<Result<std::map<std::string, Grants>>> Node::Parts::grants_for_stored_uses(Instant deadline) {
  constexpr PermissionSet use{Permission::read, Permission::write};
  std::map<std::string, Grants> by_role;
  const auto needs_grants = [this](const std::string& name) {
    const RightsPtr rights = access.rights(name);
    return rights->exists && !rights->superuser;
  };
  if (member->cluster.settings().strict_access || std::ranges::none_of(std::views::keys(access.roles()), needs_grants))
    co_return by_role;
  for (auto& [name, service] : services) {
    CO_TRY(std::vector<FileUse> uses, co_await with_deadline(deadline, service->file_uses(deadline)));
    for (auto& [role, path, is_prefix] : uses) {
      if (!needs_grants(role)) continue;
      while (path.ends_with('/')) path.pop_back();
      const auto match = is_prefix ? ResourcePattern::Match::prefix : ResourcePattern::Match::name;
      const std::string resource = ResourcePattern{std::string(file_resources), match, path}.path();
      const bool is_all =
          path.empty() || resource.size() > granted_path_bytes_max || by_role[role].size() >= granted_paths_max;
      by_role[role][is_all ? std::string(file_resources) : resource] = use;
    }
  }
  co_return by_role;
}

Task<void> Node::Parts::require_grants() {
  while (member->cluster.level() < own_rights_feature_level) co_await member->news.wait();
  for (std::string last_failure; !access.requires_grants(); co_await sleep_for(require_grants_pause)) {
    const Instant deadline = ports.executor.now() + require_grants_limit;
    const auto grants = co_await grants_for_stored_uses(deadline);
    const Status done = grants ? co_await member->metadata.propose_idempotent(
                                     AccessState::section_name, AccessState::require_grants(*grants), deadline)
                               : fail(grants.error());
    if (!done && done.error().message != std::exchange(last_failure, done.error().message))
      log.warning("roles do not need grants for files, wallets and groups yet: {}", done.error().message);
  }
}

}  // namespace asterism
