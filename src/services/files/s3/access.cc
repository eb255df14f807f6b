#include "services/files/s3/access.h"

#include "front/access/chosen_secret.h"
#include "services/files/minio/named_policies.h"
#include "services/files/object_attributes.h"
#include "services/files/s3/ownership.h"
#include "services/files/s3/public_block.h"

namespace asterism::s3 {

using policy::Effect;
using policy::Values;

namespace {

Values fact_of(const Call& call, const Act& act, const Pairs* existing_tags, std::string_view key) {
  const Request& request = call.request;
  if (key == "aws:sourceip") return one_value(request.http().from.host);
  if (key == "aws:securetransport") return one_value(call.context.clients_tls ? "true" : "false");
  if (key == "aws:referer") return value_if(request.find_header("referer"));
  if (key == "aws:useragent") return value_if(request.find_header("user-agent"));
  if (key == "s3:x-amz-content-sha256")
    return value_if(is_form_upload(request) ? nullptr : request.find_header("x-amz-content-sha256"));
  if (key == "s3:authtype") {
    if (call.signer.name.empty()) return value_if(nullptr);
    return one_value(is_form_upload(request)                   ? "POST"
                     : request.header("authorization").empty() ? "REST-QUERY-STRING"
                                                               : "REST-HEADER");
  }
  if (Values common = common_fact(key, call.signer.name, call.now(), existing_tags)) return common;
  return request_fact(request, act, key);
}

/// "GetObject" becomes "GetObjectVersion", and "PutObjectTagging" becomes "PutObjectVersionTagging".
std::string action_of(const Bucket& bucket, const Act& act) {
  constexpr std::string_view object = "Object";
  std::string action(act.action);
  const bool has_form = action == "GetObject" || action == "DeleteObject" || action.ends_with("ObjectTagging") ||
                        action.ends_with("ObjectAcl") || action == "GetObjectAttributes";
  // The one version that a directory has is the object itself.
  if (act.version && bucket.flat && has_form) action.insert(action.find(object) + object.size(), "Version");
  return action;
}

/// Whether RestrictPublicBuckets keeps the policy from allowing anything to unsigned requests.
bool is_restricted(const Bucket& bucket, const policy::Policy& rules) {
  // Below feature level 20 the setting restricted every policy, and an upgrade must not open such a bucket.
  const bool is_older = policy::Policy::form_of(attribute_of(bucket.attributes, object_attribute::policy)) < 3;
  return PublicBlock::of(bucket.attributes).restricts_policies && (is_older || rules.is_public());
}

Effect decide(const Call& call, const Bucket& bucket, const policy::Policy& rules, const Act& act,
              const Pairs* existing_tags) {
  const std::string action = action_of(bucket, act);
  const policy::Request request{.user = call.signer.name,
                                .roles = call.requester.groups,
                                .action = action,
                                .key = act.key,
                                .facts = [&](std::string_view key) { return fact_of(call, act, existing_tags, key); },
                                .is_harmless = act.lacks_upload};
  const Effect effect = rules.decide(request);
  if (effect == Effect::allow && call.signer.name.empty() && is_restricted(bucket, rules)) return Effect::none;
  // Anybody can declare another's directory a bucket, so a user's policy does not reach such a one.
  const bool is_allowed = effect == Effect::none &&
                          minio::is_allowed_by_named_policy(call.context.access, request, bucket.name) &&
                          !bucket.is_declared();
  return is_allowed ? Effect::allow : effect;
}

bool is_owner(const Call& call, const Bucket& bucket) {
  return call.requester.administrator || (!call.signer.name.empty() && call.requester.name == bucket.entry.owner);
}

/// As at MinIO, a user of `mc admin user add` has no rights from having created a bucket.
bool owns_without_rights(const Call& call, const Bucket& bucket) {
  if (call.requester.administrator || !is_owner(call, bucket) || !call.context.access.requires_grants()) return false;
  const Role* role = call.context.access.role(call.requester.name);
  return role != nullptr && chosen_secret_of(*role) && !has_grant_on_bucket(call.requester, bucket.name);
}

std::unexpected<Fault> denied_by_policy() { return access_denied("The bucket's policy denies this."); }

struct Verdict {
  Effect effect = Effect::none;
  std::optional<Pairs> tags{};  // of the object, if the policy has asked for them
};

Pairs tags_in(const Names::Attributes& attributes) {
  return decode_pairs(attribute_of(attributes, object_attribute::tags));
}

/// Errors: AccessDenied for a Deny.
Task<Checked<Verdict>> judge(Call& call, const Bucket& bucket, Act act) {
  CO_TRY(const policy::Policy rules, policy_of(bucket));
  Verdict verdict;
  if (rules.needs_existing_tags()) verdict.tags.emplace();
  if (verdict.tags && !act.key.empty() && bucket.check_key(act.key)) {
    ObjectQuestion query;
    query.mutable_get();
    if (act.version) query.mutable_get()->set_version(*act.version);
    const auto found = co_await call.store.ask(administrator, bucket, act.key, std::move(query));
    if (!found && found.error().status >= 500) co_return std::unexpected(found.error());
    if (found) verdict.tags = tags_in(from_proto(found->attributes()));
  }
  verdict.effect = decide(call, bucket, rules, act, verdict.tags ? &*verdict.tags : nullptr);
  if (verdict.effect != Effect::deny) co_return verdict;
  // No policy locks its owner out for good.
  if (act.action.ends_with("BucketPolicy") && is_owner(call, bucket)) co_return Verdict();
  co_return denied_by_policy();
}

/// Then the requester may learn that the key is missing.
bool may_list_by_policy(const Call& call, const Bucket& bucket, std::string_view key) {
  const Checked<policy::Policy> rules = policy_of(bucket);
  return rules && decide(call, bucket, *rules, {.action = "ListBucket", .prefix = key}, nullptr) == Effect::allow;
}

Checked<FileUser> user_for(const Call& call, const Bucket& bucket, std::string_view action, Effect effect) {
  if (call.requester.administrator) return call.requester;
  if (effect == Effect::allow) return owner_of(call.context, bucket);
  if (owns_without_rights(call, bucket)) return access_denied("No policy of the user allows this.");
  const bool reads = action == "GetObject" || action == "ListBucket" || action == "GetBucketLocation";
  const bool has_public_acl = bucket.attributes.contains(object_attribute::is_public);
  const bool ignores_bucket_acl = has_public_acl && ignores_public_acls(bucket.attributes);
  if (call.signer.name.empty() && (!reads || !has_public_acl || ignores_bucket_acl)) return access_denied();
  FileUser user = call.requester;
  // A public ACL is kept in what the mode allows others. A role needs no grant for what anybody may read.
  if (reads && has_public_acl) user.login.reset();
  user.lacks_rights_of_others = ignores_bucket_acl || PublicBlock::of(bucket.attributes).ignores_acls;
  return user;
}

/// Whether the object's public ACL counts. Anybody can declare a directory inside or above another bucket, so the
/// settings of every directory above the object count too.
Task<Checked<bool>> honours_public_acl(Call& call, const Bucket& bucket, std::string_view key) {
  if (ignores_public_acls(bucket.attributes)) co_return false;
  if (!bucket.is_declared() || bucket.flat) co_return true;
  const std::string path = bucket.path_of(key);
  for (size_t slash = path.find('/', 1); slash != path.npos; slash = path.find('/', slash + 1)) {
    CO_TRY(const files::proto::Answer above, co_await call.store.flat().find(path.substr(0, slash)));
    if (ignores_public_acls(from_proto(above.attributes()))) co_return false;
  }
  co_return true;
}

}  // namespace

bool has_grant_on_bucket(const FileUser& user, std::string_view name) {
  return user.login && any_of_path(fmt::format("{}/{}", buckets_path, name), [&](std::string_view path) {
           return user.login->may(Permission::write, named_resource(file_resources, path.empty() ? "/" : path));
         });
}

policy::Policy::RoleExists known_principals(const ServiceContext& context) {
  return [&context](std::string_view name, Effect effect) {
    // Without logins any access key is a user's name, and an account already has all that an Allow could give it.
    if (context.logins == nullptr) return effect == Effect::allow || !is_account_number(name);
    // Commands that show the folder's secret act as the administrator, which is no role.
    return context.access.role(name) != nullptr || name == administrator.name;
  };
}

Checked<policy::Policy> policy_of(const Bucket& bucket) {
  auto rules = policy::Policy::load(attribute_of(bucket.attributes, object_attribute::policy), bucket.name);
  if (!rules) return fault(500, "InternalError", "The bucket's policy cannot be read: " + rules.error().message);
  return std::move(*rules);
}

Values common_fact(std::string_view key, std::string_view user, WallTime now, const Pairs* existing_tags) {
  if (key == "aws:currenttime") return one_value(iso_time(now, true));
  if (key == "aws:epochtime") return one_value(std::to_string(now.us / 1'000'000));
  if (key == "aws:principaltype") return one_value(user.empty() ? "Anonymous" : "User");
  if (key == "aws:userid") return one_value(std::string(user.empty() ? policy::anonymous_user_id : user));
  if (key == "aws:username") return user.empty() ? value_if(nullptr) : one_value(std::string(user));
  if (!key.starts_with(policy::existing_tag_prefix) || existing_tags == nullptr) return std::nullopt;
  return value_if(find_pair(*existing_tags, key.substr(policy::existing_tag_prefix.size())));
}

Task<Checked<FileUser>> authorize(Call& call, const Bucket& bucket, Act act) {
  CO_TRY(const Verdict verdict, co_await judge(call, bucket, act));
  co_return user_for(call, bucket, act.action, verdict.effect);
}

Task<Done> authorize_document(Call& call, std::string_view action, HttpHeaders said) {
  const Act act{.action = action, .key = call.key(), .version = call.version, .described_by = &said};
  CO_TRY(call.user, co_await authorize(call, call.bucket, act));
  co_return Done();
}

Task<Done> check_not_denied(Call& call, Act act) {
  CO_TRY_STATUS(co_await judge(call, call.bucket, act));
  co_return Done();
}

bool has_any_policy(const Call& call) {
  return call.bucket.attributes.contains(object_attribute::policy) ||
         minio::has_named_policy(call.context.access, call.requester.groups);
}

Done authorize_also(const Call& call, Act act, bool is_for_owner) {
  TRY(const policy::Policy rules, policy_of(call.bucket));
  // These actions describe an object that the request creates, so it has no tags yet.
  const Pairs no_tags;
  const Effect effect = decide(call, call.bucket, rules, act, act.action.starts_with("PutObject") ? &no_tags : nullptr);
  if (effect == Effect::deny) return denied_by_policy();
  if (effect == Effect::allow) return {};
  const bool is_without_rights = owns_without_rights(call, call.bucket);
  if (is_owner(call, call.bucket) && !is_without_rights) return {};
  const bool has_own_rights = !call.signer.name.empty() && call.user.name == call.requester.name;
  if (has_own_rights && !is_for_owner && !is_without_rights) return {};
  return access_denied(fmt::format("The request needs s3:{} too.", act.action));
}

bool is_listed_by_named_policy(const Call& call, const std::string& name) {
  const Bucket bucket{.name = name, .path = fmt::format("{}/{}", buckets_path, name)};
  const auto allows = [&](std::string_view action) {
    return decide(call, bucket, policy::Policy(), {.action = action}, nullptr) == Effect::allow;
  };
  return allows("ListBucket") || allows("GetBucketLocation");
}

bool may_create_bucket(const Call& call, const std::string& name) {
  const AccessState& access = call.context.access;
  if (call.requester.administrator || has_grant_on_bucket(call.requester, name)) return true;
  if (!minio::has_named_policy(access, call.requester.groups)) return !call.has_logins() || !access.requires_grants();
  const Bucket bucket{.name = name, .path = fmt::format("{}/{}", buckets_path, name)};
  return decide(call, bucket, policy::Policy(), {.action = "CreateBucket"}, nullptr) == Effect::allow;
}

bool is_public_object(const OpenObject& object) {
  return object.attributes.contains(object_attribute::readable) && (object.entry.mode & names::readable) != 0;
}

Task<Checked<OpenObject>> open_to_read(Call& call, const Bucket& bucket, std::string_view key, Opening opening,
                                       std::string_view also) {
  const Act act{.action = "GetObject", .key = key, .version = opening.version};
  CO_TRY(Verdict verdict, co_await judge(call, bucket, act));
  if (!also.empty()) {
    CO_TRY(const Verdict further, co_await judge(call, bucket, {.action = also, .key = key, .version = act.version}));
    verdict.effect = std::min(verdict.effect, further.effect);
  }
  const Checked<FileUser> user = user_for(call, bucket, act.action, verdict.effect);
  Checked<OpenObject> object = access_denied();
  if (user) object = co_await open_object(call, *user, bucket, key, opening);
  if (!object && object.error().status == 403) {
    const HttpHeaders headers = call.common_headers;
    Checked<OpenObject> as_owner = co_await open_object(call, owner_of(call.context, bucket), bucket, key, opening);
    call.common_headers = headers;  // a stranger learns nothing of delete markers
    const bool is_missing = !as_owner && as_owner.error().status == 404;
    bool is_public = false;
    if (as_owner && is_public_object(*as_owner)) {
      CO_TRY(is_public, co_await honours_public_acl(call, bucket, key));
    }
    const bool is_told = is_public || (!as_owner && as_owner.error().status >= 500);
    if (is_told || (is_missing && may_list_by_policy(call, bucket, key))) object = std::move(as_owner);
  }
  if (object && object->entry.writer != 0)
    co_return fault(409, "OperationAborted", "Another protocol is writing this file. Try again when it is closed.");
  if (object && verdict.tags && *verdict.tags != tags_in(object->attributes))
    co_return fault(503, "SlowDown", "The object has changed while the policy was asked about its tags.");
  co_return object;
}

}  // namespace asterism::s3
