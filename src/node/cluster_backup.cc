#include "node/cluster_backup.h"

#include "front/service/request_parts.h"

namespace asterism {

namespace {

/// No role has these names. Both items hold the grants to everyone, as their difference from the default. The first is
/// from before AccessState::requires_grants(), so its default grants are not restored.
constexpr const char *earlier_everyone_item = "*/", *everyone_item = "*//";

struct SavedUsers {
  std::vector<Role> roles;
  std::optional<Grants> everyone;
};

Task<Result<SavedUsers>> read_saved_users(BackupReader& in) {
  std::vector<Role> roles;
  std::optional<Grants> everyone;
  while (true) {
    CO_TRY(const std::optional<BackupRecord> head, co_await in.next_head());
    if (!head) co_return SavedUsers{std::move(roles), std::move(everyone)};
    AccessState scratch;
    if ((head->item == everyone_item || head->item == earlier_everyone_item) && scratch.apply(0, head->value)) {
      if (head->item == earlier_everyone_item) CO_TRY_STATUS(scratch.apply(0, AccessState::require_grants({})));
      everyone = scratch.grants_to_everyone();
      continue;
    }
    const Role* role = scratch.apply(0, head->value) ? scratch.role(head->item) : nullptr;
    if (role == nullptr || roles.size() == AccessState::roles_max)
      co_return fail(ErrorCode::corrupt, "role {} in the backup is malformed", head->item);
    roles.push_back(*role);
    while (true) {
      CO_TRY(std::optional<Bytes> parent, co_await in.next_content());
      if (!parent) break;
      roles.back().member_of.insert(std::move(*parent));
    }
  }
}

}  // namespace

Task<BackupPlan> UsersBackup::plan(Instant) {
  co_return BackupPlan{.parts = {{.name = "roles", .node = member_.options.self}}};
}

Task<Status> UsersBackup::save(std::string, BackupWriter& out) {
  for (const auto& [name, role] : std::map(access_.roles())) {
    CO_TRY_STATUS(co_await out.add(name, AccessState::create(role)));
    for (const std::string& parent : role.member_of) CO_TRY_STATUS(co_await out.add({}, parent));
  }
  const Grants standard = AccessState::default_grants_to_everyone();
  if (access_.requires_grants() || access_.grants_to_everyone() != standard)
    CO_TRY_STATUS(co_await out.add(access_.requires_grants() ? everyone_item : earlier_everyone_item,
                                   AccessState::change_grants({}, standard, access_.grants_to_everyone())));
  co_return Status();
}

Task<Status> UsersBackup::check(RestoreOrder, BackupReader&) { co_return Status(); }

Task<Status> UsersBackup::propose(Bytes command) {
  const Instant deadline = member_.ports.executor.now() + decide_limit;
  CO_TRY_STATUS(co_await member_.metadata.propose(AccessState::section_name, std::move(command), deadline));
  co_return Status();
}

Task<Status> UsersBackup::restore(RestoreOrder order, BackupReader& in) {
  CO_TRY(SavedUsers users, co_await read_saved_users(in));
  std::vector<Role>& roles = users.roles;
  if (users.everyone) {
    const Grants present = access_.grants_to_everyone();
    if (order.replace || present.empty() ||
        (!access_.requires_grants() && present == AccessState::default_grants_to_everyone()))
      CO_TRY_STATUS(co_await propose(AccessState::change_grants({}, present, *users.everyone)));
    else if (present != *users.everyone)
      in.note("the grants to everyone were changed here, and stay as they are");
  }
  std::erase_if(roles, [&](const Role& saved) {
    const Role* present = access_.role(saved.name);
    const bool stays = present != nullptr && (!order.replace || (present->superuser && present->login));
    if (stays) in.note(fmt::format("role {} exists, and keeps its password and permissions", saved.name));
    return stays;
  });
  // Dropping a role ends its memberships and the grants on it, so all are dropped before any is created.
  for (const Role& role : roles)
    if (access_.role(role.name) != nullptr) CO_TRY_STATUS(co_await propose(AccessState::drop(role.name)));
  for (const Role& role : roles) CO_TRY_STATUS(co_await propose(AccessState::create(role)));
  for (const Role& role : roles)
    for (const std::string& parent : role.member_of)
      CO_TRY_STATUS(co_await propose(AccessState::join(parent, role.name)));
  co_return Status();
}

Task<BackupPlan> SettingsBackup::plan(Instant) {
  co_return BackupPlan{.parts = {{.name = "settings", .node = member_.options.self}}};
}

Task<Status> SettingsBackup::save(std::string, BackupWriter& out) {
  const auto defaults = ClusterSettings().list();
  for (const auto& [name, value] : member_.cluster.settings().list())
    if (value != defaults.at(name)) CO_TRY_STATUS(co_await out.add(name, value));
  co_return Status();
}

Status SettingsBackup::check_unchanged(const BackupRecord& saved) const {
  const std::string present = member_.cluster.settings().list()[saved.item];
  if (present == saved.value || present == ClusterSettings().list()[saved.item]) return {};
  return exists_already(fmt::format("the setting {} {}", saved.item, present));
}

Task<Status> SettingsBackup::check(RestoreOrder, BackupReader& heads) {
  while (true) {
    CO_TRY(const std::optional<BackupRecord> head, co_await heads.next_head());
    if (!head) co_return Status();
    CO_TRY_STATUS(check_unchanged(*head));
  }
}

Task<Status> SettingsBackup::restore(RestoreOrder order, BackupReader& in) {
  while (true) {
    CO_TRY(const std::optional<BackupRecord> head, co_await in.next_head());
    if (!head) co_return Status();
    if (head->item == ClusterSettings::strict_access_name) continue;
    if (!order.replace) CO_TRY_STATUS(check_unchanged(*head));
    const Instant deadline = member_.ports.executor.now() + decide_limit;
    CO_TRY_STATUS(co_await member_.metadata.propose(ClusterState::section_name,
                                                    ClusterState::set_command(head->item, head->value), deadline));
  }
}

}  // namespace asterism
