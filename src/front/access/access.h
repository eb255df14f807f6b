// Users and what they may do, as the metadata log has them: the one model that every protocol maps to.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>

#include "engine/cluster/feature_level.h"
#include "engine/cluster/metadata_log.h"
#include "front/access/join_token.h"
#include "front/access/permission.h"
#include "front/access/scram.h"

namespace asterism {

inline constexpr FeatureLevel own_rights_feature_level = 20;

/// By resource.
using Grants = std::map<std::string, PermissionSet>;

/// A user or a group of users. Members of a role may do whatever it may.
struct Role {
  std::string name;
  bool login = false;
  bool superuser = false;                          // may do everything
  std::optional<PasswordVerifier> password;        // logins that send the password itself are checked against this one
  std::optional<PasswordVerifier> other_password;  // for SCRAM with the other hash; only beside `password`
  std::map<std::string, std::string> options;      // for others to read, but for requests_per_second (request_limits.h)
  std::set<std::string> member_of;
  Grants grants;

  /// Null where it has none.
  const PasswordVerifier* verifier(ScramHash hash) const;
};

inline constexpr const char* requests_per_second_option = "requests_per_second";
/// 1 to 1,000,000,000; nothing for anything else.
std::optional<uint32_t> parse_requests_per_second(std::string_view text);

/// What a role may do with everything that it is a member of, and with the grants to everyone. Immutable.
struct Rights {
  bool exists = false, login = false, superuser = false;
  std::set<std::string> roles;  // itself and what it is a member of, over any number of steps

  bool allow(Permission permission, std::string_view resource) const;

  struct Hash {
    using is_transparent = void;
    size_t operator()(std::string_view text) const { return std::hash<std::string_view>{}(text); }
  };
  std::unordered_map<std::string, PermissionSet, Hash, std::equal_to<>> grants;
  std::set<size_t> prefix_lengths;  // of the paths in `grants` that are prefixes (resource_pattern.h)
};
using RightsPtr = std::shared_ptr<const Rights>;

struct RoleChange {
  std::string name;
  std::optional<bool> login = {}, superuser = {};
  std::optional<PasswordVerifier> password = {};  // replaces both verifiers
  std::optional<PasswordVerifier> other_password = {};
  std::optional<std::map<std::string, std::string>> options = {};
};

/// Section "access". Deterministic; read freely by everybody on the core.
class AccessState final : public MetadataSection {
 public:
  static constexpr const char* section_name = "access";
  static constexpr size_t roles_max = 10'000;
  static constexpr size_t grants_max = 10'000;  // of one role

  Result<Bytes> apply(uint64_t index, BytesView command) override;
  Bytes snapshot() const override;
  Status restore(BytesView snapshot) override;

  const std::map<std::string, Role, std::less<>>& roles() const { return roles_; }
  /// Null where there is none.
  const Role* role(std::string_view name) const;
  /// Whether require_grants() was applied, which the nodes of a cluster with logins propose as soon as it is at
  /// own_rights_feature_level. Until then roles need no grant for files, wallets, buckets, mining and consumer groups.
  bool requires_grants() const { return requires_grants_; }
  /// What every role has.
  const Grants& grants_to_everyone() const { return everyone_; }
  /// `read` on all consumer groups, until require_grants(). Snapshots and backups store the difference from it.
  static Grants default_grants_to_everyone();
  /// Of a role that does not exist: none. Kept until the next change, so that asking again costs a lookup.
  RightsPtr rights(std::string_view role) const;
  /// Changes whenever anything here changes.
  uint64_t version() const { return version_; }
  /// Whether a superuser can log in.
  bool has_superuser() const;
  const JoinTokens& tokens() const { return tokens_; }
  /// See ServiceDescriptor::resources. Not stored: each node declares them as it starts.
  void declare_resources(std::string_view root) { service_resources_.emplace(root); }
  bool has_resources(std::string_view root) const { return service_resources_.contains(root); }
  /// Where the cluster's active level is read; before anything is applied. Without it the level is the newest.
  void follow_level(std::function<FeatureLevel()> level) { level_ = std::move(level); }

  // Encoded commands for MetadataService::propose. Outcomes: already_exists, not_found, invalid_argument, too_large.
  static Bytes create(const Role& role);
  static Bytes alter(const RoleChange& change);
  /// Its memberships, and all grants on it, go with it.
  static Bytes drop(const std::string& name);
  static Bytes join(const std::string& role, const std::string& member);
  static Bytes leave(const std::string& role, const std::string& member);
  static Bytes permit(const std::string& role, const std::string& resource, PermissionSet permissions);
  static Bytes forbid(const std::string& role, const std::string& resource, PermissionSet permissions);
  /// Revokes, then grants, all or nothing. No role: everyone.
  static Bytes change_grants(const std::optional<std::string>& role, const Grants& revoked, const Grants& granted);
  /// Removes and sets verifiers, and keeps that of a hash which is not named. The last one that is set becomes
  /// Role::password, and a role's first one lets it log in.
  static Bytes change_verifiers(const std::string& role, const std::vector<ScramHash>& removed,
                                const std::vector<PasswordVerifier>& set);
  /// Drops all grants on a resource that is gone, and on everything below it.
  static Bytes forget(const std::string& resource);
  /// The same for several, from own_rights_feature_level on.
  static Bytes forget_all(const std::vector<std::string>& resources);
  /// Gives these roles their grants, and takes default_grants_to_everyone() away. Only the first one has an effect.
  static Bytes require_grants(const std::map<std::string, Grants>& by_role);
  /// Creates the role unless a superuser exists that can log in: then already_exists.
  static Bytes found(const Role& role);

 private:
  Status change(BytesView command);
  Status create_now(Role role);
  Status found_now(Role role);
  Status alter_now(const RoleChange& change);
  Status drop_now(const std::string& name);
  Status join_now(const std::string& role, const std::string& member);
  Status leave_now(const std::string& role, const std::string& member);
  Result<Role*> find(const std::string& name);
  void forget_now(const std::string& resource);

  std::map<std::string, Role, std::less<>> roles_;
  Grants everyone_ = default_grants_to_everyone();
  bool requires_grants_ = false;
  std::function<FeatureLevel()> level_;
  JoinTokens tokens_;
  std::set<std::string, std::less<>> service_resources_;
  uint64_t version_ = 1;
  mutable std::map<std::string, RightsPtr, std::less<>> rights_;  // of this version
};

/// A logged-in user, as a connection holds it: always asks the latest rights. The state must outlive it.
class Principal {
 public:
  Principal(const AccessState& state, std::string role) : state_(&state), role_(std::move(role)) {}

  const std::string& role() const { return role_; }
  const Rights& rights() const {
    if (version_ != state_->version()) refresh();
    return *rights_;
  }
  /// False also where the role is gone or may not log in any more.
  bool may(Permission permission, std::string_view resource) const {
    const Rights& now = rights();
    return now.login && now.allow(permission, resource);
  }

 private:
  void refresh() const;

  const AccessState* state_;
  std::string role_;
  mutable uint64_t version_ = 0;
  mutable RightsPtr rights_;
};

/// Empty for a client that did not have to log in.
inline std::string_view role_name(const std::optional<Principal>& user) {
  return user ? std::string_view(user->role()) : std::string_view();
}

}  // namespace asterism
