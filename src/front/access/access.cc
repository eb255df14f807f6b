#include "front/access/access.h"

#include <algorithm>
#include <deque>

#include "engine/base/parse_as.h"
#include "front/access/access.pb.h"
#include "front/access/all_chain_users.h"
#include "front/access/replay.h"
#include "front/access/resource_pattern.h"

namespace asterism {
namespace {

constexpr size_t resource_bytes_max = 1024;
constexpr uint32_t requests_per_second_most = 1'000'000'000;
constexpr size_t options_max = 100, option_bytes_max = 1024;

void to_proto(const PasswordVerifier& verifier, access::Verifier& out) {
  out.set_salt(verifier.salt);
  out.set_iterations(verifier.iterations);
  out.set_stored_key(verifier.stored_key);
  out.set_server_key(verifier.server_key);
  out.set_sha512(verifier.hash == ScramHash::sha512);
  out.set_prepared_stored_key(verifier.prepared_stored_key);
  out.set_prepared_server_key(verifier.prepared_server_key);
}

ScramHash hash_of(bool sha512) { return sha512 ? ScramHash::sha512 : ScramHash::sha256; }

PasswordVerifier from_proto(const access::Verifier& in) {
  return {.salt = in.salt(),
          .iterations = in.iterations(),
          .stored_key = in.stored_key(),
          .server_key = in.server_key(),
          .hash = hash_of(in.sha512()),
          .prepared_stored_key = in.prepared_stored_key(),
          .prepared_server_key = in.prepared_server_key()};
}

using StoredGrants = google::protobuf::RepeatedPtrField<access::Grant>;

void to_proto(const Grants& grants, StoredGrants& out) {
  for (const auto& [resource, permissions] : grants) {
    auto& grant = *out.Add();
    grant.set_resource(resource);
    grant.set_permissions(permissions.bits());
  }
}

Grants from_proto(const StoredGrants& in) {
  Grants grants;
  for (const auto& grant : in) grants[grant.resource()] = PermissionSet::from_bits(grant.permissions());
  return grants;
}

void to_proto(const Role& role, access::Role& out) {
  out.set_name(role.name);
  out.set_login(role.login);
  out.set_superuser(role.superuser);
  if (role.password) to_proto(*role.password, *out.mutable_password());
  if (role.other_password) to_proto(*role.other_password, *out.mutable_other_password());
  for (const auto& [option, value] : role.options) (*out.mutable_options())[option] = value;
  for (const std::string& parent : role.member_of) out.add_member_of(parent);
  to_proto(role.grants, *out.mutable_grants());
}

Role from_proto(const access::Role& in) {
  Role role;
  role.name = in.name();
  role.login = in.login();
  role.superuser = in.superuser();
  if (in.has_password()) role.password = from_proto(in.password());
  if (in.has_other_password()) role.other_password = from_proto(in.other_password());
  role.options = {in.options().begin(), in.options().end()};
  role.member_of = {in.member_of().begin(), in.member_of().end()};
  role.grants = from_proto(in.grants());
  return role;
}

RoleChange from_proto(const access::AccessCommand::Alter& in) {
  RoleChange change;
  change.name = in.name();
  if (in.has_login()) change.login = in.login();
  if (in.has_superuser()) change.superuser = in.superuser();
  if (in.has_password()) change.password = from_proto(in.password());
  if (in.has_other_password()) change.other_password = from_proto(in.other_password());
  if (in.set_options()) change.options.emplace(in.options().begin(), in.options().end());
  return change;
}

Status check_options(const std::map<std::string, std::string>& options) {
  const bool fit = options.size() <= options_max && std::ranges::all_of(options, [](const auto& option) {
                     return option.first.size() <= option_bytes_max && option.second.size() <= option_bytes_max;
                   });
  if (!fit)
    return fail(ErrorCode::too_large, "a role has at most {} options of {} bytes", options_max, option_bytes_max);
  const auto limit = options.find(requests_per_second_option);
  if (limit == options.end() || parse_requests_per_second(limit->second)) return {};
  return fail(ErrorCode::invalid_argument, "{} must be a number from 1 to {}", requests_per_second_option,
              requests_per_second_most);
}

bool is_below(std::string_view path, std::string_view resource) {
  return any_of_path(path, [&](std::string_view part) { return part == resource; });
}

std::unexpected<Error> missing(const std::string& name) { return fail(ErrorCode::not_found, "{} doesn't exist", name); }

void add_all_chain_users(std::map<std::string, Role, std::less<>>& roles) {
  Role role;
  role.name = all_chain_users;
  role.grants[chain_resources] = {Permission::alter};
  roles.emplace(all_chain_users, std::move(role));
}

Status check_resource(std::string_view resource) {
  if (!resource.empty() && resource.size() <= resource_bytes_max) return {};
  return fail(ErrorCode::invalid_argument, "a resource has 1 to {} bytes", resource_bytes_max);
}

void revoke_from(Grants& grants, const std::string& resource, PermissionSet permissions) {
  const auto it = grants.find(resource);
  if (it == grants.end()) return;
  it->second.remove(permissions);
  if (it->second.empty()) grants.erase(it);
}

Status apply_to(Grants& grants, const access::AccessCommand::ChangeGrants& change) {
  Grants changed = grants;
  for (const auto& [resource, permissions] : from_proto(change.revoked().grants()))
    revoke_from(changed, resource, permissions);
  for (const auto& [resource, permissions] : from_proto(change.granted().grants())) {
    TRY_STATUS(check_resource(resource));
    changed[resource].add(permissions);
  }
  if (changed.size() > AccessState::grants_max)
    return fail(ErrorCode::too_large, "a role has grants on at most {} resources", AccessState::grants_max);
  grants = std::move(changed);
  return {};
}

void apply_to(std::map<std::string, Role, std::less<>>& roles, Grants& everyone,
              const access::AccessCommand::RequireGrants& change) {
  for (const auto& [resource, permissions] : AccessState::default_grants_to_everyone())
    revoke_from(everyone, resource, permissions);
  for (const access::Role& each : change.roles())
    if (const auto role = roles.find(each.name()); role != roles.end())
      for (const auto& [resource, permissions] : from_proto(each.grants()))
        role->second.grants[resource].add(permissions);
}

void remove_verifier(Role& role, ScramHash hash) {
  if (role.other_password && role.other_password->hash == hash) role.other_password.reset();
  if (role.password && role.password->hash == hash) role.password = std::exchange(role.other_password, std::nullopt);
}

void apply_to(Role& role, const access::AccessCommand::ChangeVerifiers& change) {
  if (!role.password && !change.set().empty()) role.login = true;
  for (const bool sha512 : change.removed_sha512()) remove_verifier(role, hash_of(sha512));
  for (const access::Verifier& verifier : change.set()) {
    remove_verifier(role, hash_of(verifier.sha512()));
    role.other_password = std::exchange(role.password, from_proto(verifier));
  }
}

void add_grants(Rights& rights, const Grants& grants) {
  for (const auto& [resource, permissions] : grants) {
    rights.grants[resource].add(permissions);
    if (is_prefix_path(resource)) rights.prefix_lengths.insert(resource.size());
  }
}

Bytes serialized(const access::AccessCommand& command) { return command.SerializeAsString(); }

}  // namespace

Status check_role_name(std::string_view name) {
  const bool good = !name.empty() && name.size() <= 128 && std::ranges::none_of(name, [](char c) {
    return c == resource_separator || static_cast<unsigned char>(c) < 0x20 || c == 0x7f;
  });
  if (good) return {};
  return fail(ErrorCode::invalid_argument,
              "the name of a role has 1 to 128 bytes, none of them '/' or a control character");
}

std::optional<uint32_t> parse_requests_per_second(std::string_view text) {
  const auto number = parse_as<uint32_t>(text);
  if (!number || *number < 1 || *number > requests_per_second_most) return std::nullopt;
  return number;
}

const PasswordVerifier* Role::verifier(ScramHash hash) const {
  if (password && password->hash == hash) return &*password;
  return other_password ? &*other_password : nullptr;
}

bool Rights::allow(Permission permission, std::string_view resource) const {
  if (superuser) return true;
  const auto is_granted = [&](std::string_view path) {
    auto it = grants.find(path);
    return it != grants.end() && it->second.has(permission);
  };
  if (any_of_path(resource, is_granted)) return true;
  if (prefix_lengths.empty()) return false;
  const std::string longest = longest_prefix_path(resource);
  return std::ranges::any_of(prefix_lengths, [&](size_t length) {
    const std::string_view path = std::string_view(longest).substr(0, length);
    return is_prefix_path(path) && is_granted(path);
  });
}

Grants AccessState::default_grants_to_everyone() { return {{std::string(group_resources), {Permission::read}}}; }

void Principal::refresh() const {
  rights_ = state_->rights(role_);
  version_ = state_->version();
}

const Role* AccessState::role(std::string_view name) const {
  auto it = roles_.find(name);
  return it == roles_.end() ? nullptr : &it->second;
}

bool AccessState::has_superuser() const {
  return std::ranges::any_of(
      roles_, [](const auto& entry) { return entry.second.superuser && entry.second.login && entry.second.password; });
}

RightsPtr AccessState::rights(std::string_view name) const {
  if (auto it = rights_.find(name); it != rights_.end()) return it->second;
  auto made = std::make_shared<Rights>();
  const Role* self = role(name);
  // Unknown names are not cached: a client chooses them.
  if (self == nullptr) return made;
  made->exists = true;
  made->login = self->login;
  add_grants(*made, everyone_);
  std::deque<const Role*> waiting{self};
  made->roles.insert(self->name);
  for (; !waiting.empty(); waiting.pop_front()) {
    const Role& one = *waiting.front();
    made->superuser |= one.superuser;
    add_grants(*made, one.grants);
    for (const std::string& parent : one.member_of)
      if (const Role* found = role(parent); found != nullptr && made->roles.insert(parent).second)
        waiting.push_back(found);
  }
  rights_.emplace(name, made);
  return made;
}

Result<Bytes> AccessState::apply(uint64_t, BytesView command) {
  TRY_STATUS(change(command));
  ++version_;
  rights_.clear();
  return Bytes{};
}

Status AccessState::change(BytesView command) {
  access::AccessCommand parsed;
  if (!parsed.ParseFromArray(command.data(), static_cast<int>(command.size())))
    return fail(ErrorCode::invalid_argument, "malformed access command");
  if (level_) TRY_STATUS(access::reduce_to_level(parsed, level_()));
  const bool keeps_chains_open = roles_.empty() && !parsed.guards_chains();
  switch (parsed.command_case()) {
    case access::AccessCommand::kCreate:
      TRY_STATUS(create_now(from_proto(parsed.create())));
      if (keeps_chains_open) add_all_chain_users(roles_);
      return {};
    case access::AccessCommand::kAlter:
      return alter_now(from_proto(parsed.alter()));
    case access::AccessCommand::kDrop:
      return drop_now(parsed.drop());
    case access::AccessCommand::kJoin:
      return join_now(parsed.join().role(), parsed.join().member());
    case access::AccessCommand::kLeave:
      return leave_now(parsed.leave().role(), parsed.leave().member());
    case access::AccessCommand::kPermit: {
      const auto& grant = parsed.permit().grant();
      TRY(Role * role, find(parsed.permit().role()));
      TRY_STATUS(check_resource(grant.resource()));
      if (role->grants.size() >= grants_max && !role->grants.contains(grant.resource()))
        return fail(ErrorCode::too_large, "role {} has grants on {} resources already", role->name, grants_max);
      role->grants[grant.resource()].add(PermissionSet::from_bits(grant.permissions()));
      return {};
    }
    case access::AccessCommand::kForbid: {
      const auto& grant = parsed.forbid().grant();
      TRY(Role * role, find(parsed.forbid().role()));
      revoke_from(role->grants, grant.resource(), PermissionSet::from_bits(grant.permissions()));
      return {};
    }
    case access::AccessCommand::kChangeGrants: {
      if (!parsed.change_grants().has_role()) return apply_to(everyone_, parsed.change_grants());
      TRY(Role * role, find(parsed.change_grants().role()));
      return apply_to(role->grants, parsed.change_grants());
    }
    case access::AccessCommand::kChangeVerifiers: {
      TRY(Role * role, find(parsed.change_verifiers().role()));
      apply_to(*role, parsed.change_verifiers());
      return {};
    }
    case access::AccessCommand::kForget:
      forget_now(parsed.forget());
      return {};
    case access::AccessCommand::kForgetAll:
      for (const std::string& resource : parsed.forget_all().resources()) forget_now(resource);
      return {};
    case access::AccessCommand::kRequireGrants:
      if (!std::exchange(requires_grants_, true)) apply_to(roles_, everyone_, parsed.require_grants());
      return {};
    case access::AccessCommand::kFound:
      if (has_superuser()) return fail(ErrorCode::already_exists, "there is a superuser already");
      TRY_STATUS(found_now(from_proto(parsed.found())));
      if (keeps_chains_open) add_all_chain_users(roles_);
      return {};
    case access::AccessCommand::kAddToken:
    case access::AccessCommand::kDropToken:
    case access::AccessCommand::kClaimToken:
      return tokens_.apply(parsed);
    case access::AccessCommand::COMMAND_NOT_SET:
      break;
  }
  return fail(ErrorCode::unsupported, "unknown access command");
}

Result<Role*> AccessState::find(const std::string& name) {
  auto it = roles_.find(name);
  if (it == roles_.end()) return missing(name);
  return &it->second;
}

Status AccessState::create_now(Role role) {
  TRY_STATUS(check_role_name(role.name));
  TRY_STATUS(check_options(role.options));
  if (roles_.contains(role.name)) return fail(ErrorCode::already_exists, "{} already exists", role.name);
  if (roles_.size() >= roles_max) return fail(ErrorCode::too_large, "there are {} roles already", roles_max);
  role.member_of.clear();
  std::string name = role.name;
  roles_.emplace(std::move(name), std::move(role));
  return {};
}

/// A role of that name that is no superuser, or cannot log in, makes room.
Status AccessState::found_now(Role role) {
  auto before = roles_.extract(role.name);
  Status created = create_now(std::move(role));
  if (!created && before) roles_.insert(std::move(before));
  return created;
}

Status AccessState::alter_now(const RoleChange& change) {
  TRY(Role * role, find(change.name));
  if (change.options) TRY_STATUS(check_options(*change.options));
  if (change.login) role->login = *change.login;
  if (change.superuser) role->superuser = *change.superuser;
  if (change.password) {
    role->password = change.password;
    role->other_password = change.other_password;
  }
  if (change.options) role->options = *change.options;
  return {};
}

Status AccessState::drop_now(const std::string& name) {
  if (roles_.erase(name) == 0) return missing(name);
  for (auto& [other, role] : roles_) role.member_of.erase(name);
  forget_now(role_resource(name));
  return {};
}

Status AccessState::join_now(const std::string& name, const std::string& member) {
  if (!roles_.contains(name)) return missing(name);
  TRY(Role * joining, find(member));
  // In both directions, so that memberships never make a circle. The rights kept are of this state.
  if (rights(member)->roles.contains(name))
    return fail(ErrorCode::invalid_argument, "{} is a member of {}", member, name);
  if (rights(name)->roles.contains(member))
    return fail(ErrorCode::invalid_argument, "{} is a member of {}", name, member);
  joining->member_of.insert(name);
  return {};
}

Status AccessState::leave_now(const std::string& name, const std::string& member) {
  TRY(Role * leaving, find(member));
  if (leaving->member_of.erase(name) == 0)
    return fail(ErrorCode::invalid_argument, "{} is not a member of {}", member, name);
  return {};
}

void AccessState::forget_now(const std::string& resource) {
  const auto is_gone = [&](const auto& grant) { return is_below(grant.first, resource); };
  for (auto& [name, role] : roles_) std::erase_if(role.grants, is_gone);
  std::erase_if(everyone_, is_gone);
}

Bytes AccessState::snapshot() const {
  access::AccessSnapshot out;
  for (const auto& [name, role] : roles_) to_proto(role, *out.add_roles());
  out.set_guards_chains(!roles_.empty());
  if (everyone_ != default_grants_to_everyone()) to_proto(everyone_, *out.mutable_everyone()->mutable_grants());
  out.set_requires_grants(requires_grants_);
  tokens_.save(out);
  return out.SerializeAsString();
}

Status AccessState::restore(BytesView snapshot) {
  access::AccessSnapshot in;
  if (!in.ParseFromArray(snapshot.data(), static_cast<int>(snapshot.size())))
    return fail(ErrorCode::corrupt, "malformed snapshot of section access");
  roles_.clear();
  for (const auto& role : in.roles()) roles_.emplace(role.name(), from_proto(role));
  if (!roles_.empty() && !in.guards_chains()) add_all_chain_users(roles_);
  everyone_ = in.has_everyone() ? from_proto(in.everyone().grants()) : default_grants_to_everyone();
  requires_grants_ = in.requires_grants();
  tokens_.load(in);
  ++version_;
  rights_.clear();
  return {};
}

// Commands.

Bytes AccessState::create(const Role& role) {
  access::AccessCommand command;
  to_proto(role, *command.mutable_create());
  command.set_guards_chains(true);
  return serialized(command);
}

Bytes AccessState::found(const Role& role) {
  access::AccessCommand command;
  to_proto(role, *command.mutable_found());
  command.set_guards_chains(true);
  return serialized(command);
}

Bytes AccessState::alter(const RoleChange& change) {
  access::AccessCommand command;
  auto& out = *command.mutable_alter();
  out.set_name(change.name);
  if (change.login) out.set_login(*change.login);
  if (change.superuser) out.set_superuser(*change.superuser);
  if (change.password) to_proto(*change.password, *out.mutable_password());
  if (change.other_password) to_proto(*change.other_password, *out.mutable_other_password());
  out.set_set_options(change.options.has_value());
  if (change.options)
    for (const auto& [option, value] : *change.options) (*out.mutable_options())[option] = value;
  return serialized(command);
}

Bytes AccessState::drop(const std::string& name) {
  access::AccessCommand command;
  command.set_drop(name);
  return serialized(command);
}

static Bytes membership(access::AccessCommand& command, access::AccessCommand::Membership& out, const std::string& role,
                        const std::string& member) {
  out.set_role(role);
  out.set_member(member);
  return serialized(command);
}

Bytes AccessState::join(const std::string& role, const std::string& member) {
  access::AccessCommand command;
  return membership(command, *command.mutable_join(), role, member);
}

Bytes AccessState::leave(const std::string& role, const std::string& member) {
  access::AccessCommand command;
  return membership(command, *command.mutable_leave(), role, member);
}

static Bytes permissions_command(access::AccessCommand& command, access::AccessCommand::Permissions& out,
                                 const std::string& role, const std::string& resource, PermissionSet permissions) {
  out.set_role(role);
  out.mutable_grant()->set_resource(resource);
  out.mutable_grant()->set_permissions(permissions.bits());
  return serialized(command);
}

Bytes AccessState::permit(const std::string& role, const std::string& resource, PermissionSet permissions) {
  access::AccessCommand command;
  return permissions_command(command, *command.mutable_permit(), role, resource, permissions);
}

Bytes AccessState::forbid(const std::string& role, const std::string& resource, PermissionSet permissions) {
  access::AccessCommand command;
  return permissions_command(command, *command.mutable_forbid(), role, resource, permissions);
}

Bytes AccessState::change_grants(const std::optional<std::string>& role, const Grants& revoked, const Grants& granted) {
  access::AccessCommand command;
  auto& out = *command.mutable_change_grants();
  if (role) out.set_role(*role);
  to_proto(revoked, *out.mutable_revoked()->mutable_grants());
  to_proto(granted, *out.mutable_granted()->mutable_grants());
  return serialized(command);
}

Bytes AccessState::change_verifiers(const std::string& role, const std::vector<ScramHash>& removed,
                                    const std::vector<PasswordVerifier>& set) {
  access::AccessCommand command;
  auto& out = *command.mutable_change_verifiers();
  out.set_role(role);
  for (const ScramHash hash : removed) out.add_removed_sha512(hash == ScramHash::sha512);
  for (const PasswordVerifier& verifier : set) to_proto(verifier, *out.add_set());
  return serialized(command);
}

Bytes AccessState::require_grants(const std::map<std::string, Grants>& by_role) {
  access::AccessCommand command;
  auto& out = *command.mutable_require_grants();
  for (const auto& [name, grants] : by_role) {
    access::Role& role = *out.add_roles();
    role.set_name(name);
    to_proto(grants, *role.mutable_grants());
  }
  return serialized(command);
}

Bytes AccessState::forget_all(const std::vector<std::string>& resources) {
  access::AccessCommand command;
  command.mutable_forget_all()->mutable_resources()->Assign(resources.begin(), resources.end());
  return serialized(command);
}

Bytes AccessState::forget(const std::string& resource) {
  access::AccessCommand command;
  command.set_forget(resource);
  return serialized(command);
}

}  // namespace asterism
