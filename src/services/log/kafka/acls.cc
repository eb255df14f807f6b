#include "services/log/kafka/acls.h"

#include "engine/base/utf8.h"
#include "front/access/resource_pattern.h"
#include "services/log/topics.h"

namespace asterism::kafka {

namespace {

using PatternMatch = ResourcePattern::Match;

constexpr std::string_view user_prefix = "User:";
constexpr const char *acl_wildcard = "*", *acl_cluster_name = "kafka-cluster";

constexpr std::pair<AclResource, std::string_view> acl_kinds[] = {
    {AclResource::topic, log::topic_resources},
    {AclResource::group, group_resources},
    {AclResource::cluster, log::broker_resources},
    {AclResource::transactional_id, log::transactional_id_resources}};

/// The operations under which permissions are listed.
constexpr std::pair<AclOperation, Permission> acl_operations[] = {
    {AclOperation::read, Permission::read},     {AclOperation::write, Permission::write},
    {AclOperation::create, Permission::create}, {AclOperation::drop, Permission::drop},
    {AclOperation::alter, Permission::alter},   {AclOperation::describe, Permission::describe}};

/// Empty where no permission stands for the operation on such a resource.
PermissionSet permissions_for(AclOperation operation, const ResourcePattern& pattern) {
  const bool of_cluster = pattern.kind == log::broker_resources;
  if (operation == AclOperation::describe_configs) operation = AclOperation::describe;
  // On the cluster `alter` includes changing ACLs, which is far more than was asked for.
  if (operation == AclOperation::alter_configs && !of_cluster) operation = AclOperation::alter;
  if (operation == AclOperation::idempotent_write && of_cluster) operation = AclOperation::write;
  PermissionSet permissions;
  for (const auto& [listed, permission] : acl_operations)
    if (operation == listed || operation == AclOperation::all) permissions.add(permission);
  if (pattern.match == PatternMatch::name && pattern.kind != log::topic_resources)
    permissions.remove({Permission::create});
  return permissions;
}

Result<ResourcePattern> pattern_of(const Acl& acl) {
  const auto kind = std::ranges::find(acl_kinds, acl.resource_type, &std::pair<AclResource, std::string_view>::first);
  if (kind == std::end(acl_kinds))
    return fail(ErrorCode::invalid_argument,
                "ACLs are only supported for topics, groups, transactional ids and the cluster");
  if (acl.pattern_type != AclPattern::literal && acl.pattern_type != AclPattern::prefixed)
    return fail(ErrorCode::invalid_argument, "The pattern of an ACL must be LITERAL or PREFIXED");
  const std::string& name = acl.resource_name;
  if (name.empty() || name.size() > acl_name_bytes_max || !is_utf8(name))
    return fail(ErrorCode::invalid_argument, "The resource name of an ACL has 1 to {} bytes of UTF-8",
                acl_name_bytes_max);
  const bool literal = acl.pattern_type == AclPattern::literal;
  if (literal && name == acl_wildcard) return ResourcePattern{std::string(kind->second)};
  if (acl.resource_type != AclResource::cluster)
    return ResourcePattern{std::string(kind->second), literal ? PatternMatch::name : PatternMatch::prefix, name};
  if (literal && name == acl_cluster_name) return ResourcePattern{std::string(kind->second)};
  return fail(ErrorCode::invalid_argument, "The only name of the cluster resource is the literal {}", acl_cluster_name);
}

/// An ACL without principal and operation. None where Kafka has no such resource.
std::optional<Acl> acl_on(const ResourcePattern& pattern) {
  const auto kind = std::ranges::find(acl_kinds, pattern.kind, &std::pair<AclResource, std::string_view>::second);
  if (kind == std::end(acl_kinds)) return std::nullopt;
  const bool of_cluster = kind->first == AclResource::cluster;
  if (of_cluster && pattern.match != PatternMatch::all) return std::nullopt;
  Acl acl{.resource_type = kind->first, .resource_name = pattern.name, .host = acl_wildcard};
  if (pattern.match == PatternMatch::all) acl.resource_name = of_cluster ? acl_cluster_name : acl_wildcard;
  if (pattern.match == PatternMatch::prefix) acl.pattern_type = AclPattern::prefixed;
  return acl;
}

bool matches_resource(const AclFilter& filter, const Acl& acl) {
  if (filter.resource_type != AclResource::any && filter.resource_type != acl.resource_type) return false;
  const bool any_pattern = filter.pattern_type == AclPattern::any || filter.pattern_type == AclPattern::match;
  if (!any_pattern && filter.pattern_type != acl.pattern_type) return false;
  if (!filter.resource_name || *filter.resource_name == acl.resource_name) return true;
  if (filter.pattern_type != AclPattern::match) return false;
  if (acl.pattern_type == AclPattern::prefixed) return filter.resource_name->starts_with(acl.resource_name);
  return acl.resource_name == acl_wildcard;
}

void add_matches(const AclFilter& filter, const AclGrant& grant, const std::string& principal,
                 std::vector<FoundAcl>& found) {
  const ResourcePattern pattern = ResourcePattern::from_path(grant.resource);
  std::optional<Acl> acl = acl_on(pattern);
  if (!acl || !matches_resource(filter, *acl)) return;
  acl->principal = principal;
  const auto add = [&](AclOperation operation, PermissionSet permissions) {
    const bool is_idempotent_write = operation == AclOperation::write && acl->resource_type == AclResource::cluster;
    acl->operation = is_idempotent_write ? AclOperation::idempotent_write : operation;
    found.push_back({*acl, {grant.role, grant.resource, permissions}});
  };
  const PermissionSet all = permissions_for(AclOperation::all, pattern);
  const bool any = filter.operation == AclOperation::any;
  if ((any || filter.operation == AclOperation::all) && (grant.permissions & all) == all)
    return add(AclOperation::all, all);
  if (filter.operation == AclOperation::all) return;
  const PermissionSet wanted = grant.permissions & (any ? all : permissions_for(filter.operation, pattern));
  for (const auto& [operation, permission] : acl_operations)
    if (wanted.has(permission)) add(operation, {permission});
}

}  // namespace

Status check_user_name(std::string_view name) {
  TRY_STATUS(check_role_name(name));
  if (is_utf8(name) && name != everyone_name) return {};
  return fail(ErrorCode::invalid_argument, "the name of a role is UTF-8, and not {}", everyone_name);
}

Result<AclGrant> grant_of(const Acl& acl) {
  if (acl.permission_type != AclPermission::allow)
    return fail(ErrorCode::invalid_argument, "DENY is not supported: a user may do only what an ACL allows");
  if (acl.host != acl_wildcard)
    return fail(ErrorCode::invalid_argument, "ACLs for particular hosts are not supported: the host must be *");
  if (!acl.principal.starts_with(user_prefix))
    return fail(ErrorCode::invalid_argument, "Only principals of the form User:NAME are supported");
  TRY(const ResourcePattern pattern, pattern_of(acl));
  AclGrant grant{{}, pattern.path(), permissions_for(acl.operation, pattern)};
  if (grant.permissions.empty())
    return fail(ErrorCode::invalid_argument, "This operation is not supported in an ACL on this type of resource");
  const std::string name = acl.principal.substr(user_prefix.size());
  if (name == acl_wildcard) return grant;
  TRY_STATUS(check_user_name(name));
  grant.role = name;
  return grant;
}

Result<std::vector<FoundAcl>> find_acls(const AccessState& access, const AclFilter& filter) {
  if (filter.resource_type == AclResource::unknown || filter.pattern_type == AclPattern::unknown ||
      filter.operation == AclOperation::unknown || filter.permission_type == AclPermission::unknown)
    return fail(ErrorCode::invalid_argument, "A filter of ACLs must not contain UNKNOWN");
  std::vector<FoundAcl> found;
  const bool finds_allow =
      filter.permission_type == AclPermission::any || filter.permission_type == AclPermission::allow;
  if (!finds_allow || filter.host.value_or(acl_wildcard) != acl_wildcard) return found;
  const auto search = [&](const std::optional<std::string>& role, const Grants& grants) {
    const std::string principal = std::string(user_prefix) + role.value_or(acl_wildcard);
    if (filter.principal && *filter.principal != principal) return;
    for (const auto& [resource, permissions] : grants)
      add_matches(filter, {role, resource, permissions}, principal, found);
  };
  search(std::nullopt, access.grants_to_everyone());
  for (const auto& [name, role] : access.roles()) search(name, role.grants);
  return found;
}

}  // namespace asterism::kafka
