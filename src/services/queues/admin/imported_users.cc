#include "services/queues/admin/imported_users.h"

#include "engine/base/base64.h"
#include "front/access/resource_pattern.h"
#include "services/queues/broker/session.h"

namespace asterism::queues {

namespace {

constexpr size_t rabbitmq_salt_bytes = 4;
constexpr std::pair<BytesView, size_t> rabbitmq_digests[] = {{"rabbit_password_hashing_md5", 16},
                                                             {"rabbit_password_hashing_sha256", 32},
                                                             {"rabbit_password_hashing_sha512", 64}};

}  // namespace

bool matches_all_names(BytesView pattern) {
  if (pattern.starts_with('^')) pattern.remove_prefix(1);
  return pattern == ".*" || pattern == ".*$";
}

Result<ImportedUser> ImportedUser::from(const json::object& user) {
  JsonMembers members(user);
  ImportedUser imported;
  imported.role.name = members.text("name");
  imported.role.login = true;
  imported.password = members.text("password");
  const Bytes hash = members.text("password_hash");
  const Bytes algorithm = members.text("hashing_algorithm");
  TRY_STATUS(members.status);
  TRY_STATUS(check_role_name(imported.role.name));
  if (imported.password.size() > password_bytes_max || imported.password.contains('\0'))
    return fail(ErrorCode::invalid_argument, "a password has at most {} bytes, none of them 0", password_bytes_max);
  if (hash.empty()) return imported;
  Bytes salted;
  if (!from_base64(hash, salted)) return fail(ErrorCode::invalid_argument, "'password_hash' is not base64");
  for (const auto& [name, bytes] : rabbitmq_digests) {
    if (salted.size() != rabbitmq_salt_bytes + bytes || (!algorithm.empty() && algorithm != name)) continue;
    imported.salt = salted.substr(0, rabbitmq_salt_bytes);
    imported.digest = salted.substr(rabbitmq_salt_bytes);
    return imported;
  }
  return fail(ErrorCode::invalid_argument, "'password_hash' is not RabbitMQ's MD5, SHA-256 or SHA-512");
}

Result<proto::RolePatterns> ImportedUser::permit(BytesView vhost, const json::object& permissions) {
  using enum Permission;
  JsonMembers members(permissions);
  PermissionSet granted{describe};
  const auto rest_of = [&](std::string_view word, PermissionSet meaning) -> Result<Bytes> {
    const Bytes pattern = members.text(word);
    TRY_STATUS(members.status);
    TRY_STATUS(Pattern::compile(pattern));
    if (matches_all_names(pattern)) granted.add(meaning);
    return matches_all_names(pattern) || pattern == "^$" ? Bytes() : pattern;
  };
  proto::RolePatterns patterns;
  patterns.set_role(role.name);
  TRY(*patterns.mutable_configure(), rest_of("configure", {create, alter, drop}));
  TRY(*patterns.mutable_write(), rest_of("write", {write}));
  TRY(*patterns.mutable_read(), rest_of("read", {read}));
  role.grants[named_resource(vhost_resources, vhost)] = granted;
  return patterns;
}

}  // namespace asterism::queues
