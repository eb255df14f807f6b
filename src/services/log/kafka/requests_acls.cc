// Requests about ACLs, which are the grants of the cluster's roles (acls.h).
#include "services/log/kafka/access_changes.h"
#include "services/log/kafka/acls.h"
#include "services/log/kafka/broker.h"

namespace asterism::kafka {

namespace {

constexpr const char* may_not_grant =
    "This takes ALTER on all brokers, or AUTHORIZE and the permission itself on the resource";
constexpr const char* may_not_list_acls = "Listing ACLs takes DESCRIBE on all brokers";

/// By Kafka's rule, or by that of GRANT.
bool may_grant(const Client& client, const AclGrant& grant) {
  if (client.may_on_cluster(Permission::alter)) return true;
  for (size_t i = 0; i < permission_count; ++i) {
    const auto permission = static_cast<Permission>(i);
    const bool is_needed = permission == Permission::authorize || grant.permissions.has(permission);
    if (is_needed && !client.may_on(permission, grant.resource)) return false;
  }
  return true;
}

/// For the audit log: "CREATE ACL read, write ON topics/orders FOR ada".
std::string acl_summary(std::string_view verb, const AclGrant& grant) {
  constexpr const char* names[permission_count] = {"create", "alter",     "drop",     "read",
                                                   "write",  "authorize", "describe", "execute"};
  std::vector<const char*> granted;
  for (size_t i = 0; i < permission_count; ++i)
    if (grant.permissions.has(static_cast<Permission>(i))) granted.push_back(names[i]);
  return fmt::format("{} ACL {} ON {} FOR {}", verb, fmt::join(granted, ", "), grant.resource,
                     grant.role.value_or("*"));
}

Status check_acl_count(size_t count) {
  if (count <= access_changes_max) return {};
  return fail(ErrorCode::too_large, "A request has at most {} ACLs or filters", access_changes_max);
}

/// Kafka's ACLs may come before their user. The role then has neither a password nor a login.
Task<Status> create_acl(AccessChanges& changes, const AccessState& access, const Client& client, const Acl& acl) {
  CO_TRY(const AclGrant grant, grant_of(acl));
  const std::string what = acl_summary("CREATE", grant);
  if (!may_grant(client, grant)) co_return changes.refuse(what, may_not_grant);
  if (grant.role && access.role(*grant.role) == nullptr) {
    Role role;
    role.name = *grant.role;
    const Status created = co_await changes.create_role(std::move(role));
    if (!created && created.error().code != ErrorCode::already_exists) co_return created;
  }
  co_return co_await changes.change(what,
                                    AccessState::change_grants(grant.role, {}, {{grant.resource, grant.permissions}}));
}

Task<Status> delete_acl(AccessChanges& changes, const Client& client, const AclGrant& grant) {
  const std::string what = acl_summary("DELETE", grant);
  if (!may_grant(client, grant)) co_return changes.refuse(what, may_not_grant);
  co_return co_await changes.change(what,
                                    AccessState::change_grants(grant.role, {{grant.resource, grant.permissions}}, {}));
}

Result<std::vector<FoundAcl>> list_acls(const AccessState& access, const Client& client, const AclFilter& filter) {
  if (!client.may_on_cluster(Permission::describe)) return fail(ErrorCode::unauthorized, "{}", may_not_list_acls);
  return find_acls(access, filter);
}

}  // namespace

Task<DescribeAclsResponse> Broker::serve(Client& client, DescribeAclsRequest request, int16_t) {
  DescribeAclsResponse response;
  const auto found = list_acls(context().access, client, request.filter);
  if (!found) {
    answer_access_error(response, found.error());
    co_return response;
  }
  std::map<std::string_view, size_t> positions;  // in the response, by resource
  for (const auto& [acl, grant] : *found) {
    const auto [position, is_new] = positions.emplace(grant.resource, response.resources.size());
    if (is_new) response.resources.push_back({acl.resource_type, acl.resource_name, acl.pattern_type, {}});
    response.resources[position->second].acls.push_back({acl.principal, acl.host, acl.operation, acl.permission_type});
  }
  co_return response;
}

Task<CreateAclsResponse> Broker::serve(Client& client, CreateAclsRequest request, int16_t) {
  CreateAclsResponse response;
  AccessChanges changes(context(), client);
  const Status fits = check_acl_count(request.creations.size());
  if (context().logins == nullptr && !std::exchange(has_warned_of_acls_, true))
    context().log.warning("a Kafka client creates ACLs, which have no effect until logins are turned on");
  for (const Acl& acl : request.creations) {
    Status created = fits;
    if (fits) created = co_await create_acl(changes, context().access, client, acl);
    auto& answered = response.results.emplace_back();
    if (!created) answer_access_error(answered, created.error());
  }
  co_return response;
}

Task<DeleteAclsResponse> Broker::serve(Client& client, DeleteAclsRequest request, int16_t) {
  DeleteAclsResponse response;
  AccessChanges changes(context(), client);
  const Status fits = check_acl_count(request.filters.size());
  size_t matches = 0;
  for (const AclFilter& filter : request.filters) {
    auto& answered = response.filters.emplace_back();
    Result<std::vector<FoundAcl>> found = fits ? list_acls(context().access, client, filter) : fail(fits.error());
    if (found && matches + found->size() > access_changes_max)
      found = fail(ErrorCode::too_large, "A request deletes at most {} ACLs: use narrower filters", access_changes_max);
    if (!found) {
      answer_access_error(answered, found.error());
      continue;
    }
    matches += found->size();
    for (const auto& [acl, grant] : *found) {
      answered.matches.push_back({Error::none, {}, acl});
      if (const Status deleted = co_await delete_acl(changes, client, grant); !deleted)
        answer_access_error(answered.matches.back(), deleted.error());
    }
  }
  co_return response;
}

}  // namespace asterism::kafka
