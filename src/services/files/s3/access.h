// Whether a request may do what it asks for, and with whose rights: the bucket's policy, then ACLs and modes.
#pragma once

#include "services/files/policy/policy.h"
#include "services/files/s3/bodies.h"
#include "services/files/s3/request_facts.h"

namespace asterism::s3 {

/// Returns the user whose rights the act uses: the bucket's owner if the policy allows the act, and else the requester.
Task<Checked<FileUser>> authorize(Call& call, const Bucket& bucket, Act act);
/// Sets the user of a request whose document changes the object that it names. `said`: the document as headers.
Task<Done> authorize_document(Call& call, std::string_view action, HttpHeaders said);
/// Errors: AccessDenied if the bucket's policy denies the act.
Task<Done> check_not_denied(Call& call, Act act);
/// Whether the bucket or the requester has a policy.
bool has_any_policy(const Call& call);
/// Authorizes a further action of a request that authorize() has let pass. The action needs the policy's Allow if the
/// request needed it, and also with `is_for_owner`, unless the requester owns the bucket.
Done authorize_also(const Call& call, Act act, bool is_for_owner);
/// Opens an object for s3:GetObject, which its own ACL may allow too. A policy must also allow the action `also`.
Task<Checked<OpenObject>> open_to_read(Call& call, const Bucket& bucket, std::string_view key, Opening opening,
                                       std::string_view also = {});

/// Whether ListBuckets shows this bucket because of a policy that is attached to the requester.
bool is_listed_by_named_policy(const Call& call, const std::string& name);
/// A role needs has_grant_on_bucket(), or a named policy that allows it.
bool may_create_bucket(const Call& call, const std::string& name);
/// Whether its role has MODIFY on the bucket's directory.
bool has_grant_on_bucket(const FileUser& user, std::string_view name);
/// Whether the object has the ACL public-read, and no other protocol has taken the right from others since.
bool is_public_object(const OpenObject& object);
Checked<policy::Policy> policy_of(const Bucket& bucket);
/// Returns a test for the names that a policy may have as principals. The context must outlive the returned function.
policy::Policy::RoleExists known_principals(const ServiceContext& context);
/// Returns the user's values for a condition key that every protocol has, and none for other keys.
policy::Values common_fact(std::string_view key, std::string_view user, WallTime now, const Pairs* existing_tags);

}  // namespace asterism::s3
