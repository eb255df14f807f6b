// Policies that have a name and are attached to roles, as MinIO's are. Pure.
//
// The policy NAME is the role "s3-policy-NAME", whose options hold its document in base64. The role's members have the
// policy. So policies are in backups, and `DROP ROLE` and `REVOKE` work. The role also has a grant that marks it, since
// any role that may create roles could otherwise write a policy for itself.
#pragma once

#include "front/access/access.h"
#include "services/files/policy/policy.h"

namespace asterism::minio {

inline constexpr size_t policy_name_bytes_max = 128;

std::string role_of_policy(std::string_view name);
/// The document of readonly, writeonly or readwrite. Empty for other names.
BytesView canned_policy(std::string_view name);
/// The document has at most 64 KiB.
Role make_policy_role(std::string_view name, BytesView document);
/// Returns the policy's document, or none if `role` is null or is not a policy's role.
std::optional<Bytes> document_in(const Role* role);

bool has_named_policy(const AccessState& access, std::span<const std::string> roles);
/// Whether a policy among the request's roles allows the request in this bucket.
bool is_allowed_by_named_policy(const AccessState& access, const policy::Request& request, std::string_view bucket);

}  // namespace asterism::minio
