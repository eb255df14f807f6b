// Buckets, their configurations, and canned ACLs.
#include "engine/base/ascii.h"
#include "services/files/names_records.h"
#include "services/files/object_attributes.h"
#include "services/files/s3/access.h"
#include "services/files/s3/bucket_rules.h"
#include "services/files/s3/expiry.h"
#include "services/files/s3/notification_rules.h"
#include "services/files/s3/notifier.h"
#include "services/files/s3/ownership.h"
#include "services/files/s3/public_block.h"

namespace asterism::s3 {

namespace {

constexpr uint16_t everybody_reads = 04, everybody_lists = 05;
constexpr std::string_view usual_region = "us-east-1", all_users = "http://acs.amazonaws.com/groups/global/AllUsers";

/// None removes it, if it is there.
Task<Done> configure(Call& call, const std::string& name, std::optional<Bytes> value) {
  CO_TRY_STATUS(call.check_owner());
  const Status done = co_await call.store.files().set_any_attribute(call.user, call.bucket.path, name, value);
  if (!done && (value || done.error().code != ErrorCode::not_found)) co_return fail(done.error());
  co_return Done();
}

Task<Done> set_public(Call& call, bool is_public) {
  CO_TRY_STATUS(co_await configure(call, object_attribute::is_public, is_public ? std::optional("") : std::nullopt));
  // Without logins the mode lets all users of other protocols in.
  if (!call.has_logins()) co_return Done();
  const uint16_t mode = call.bucket.entry.mode;
  const auto wanted = static_cast<uint16_t>(is_public ? mode | everybody_lists : mode & ~07);
  CO_TRY_STATUS(co_await call.store.files().set_mode(call.user, call.bucket.path, wanted));
  co_return Done();
}

std::string_view region_of(const Bucket& bucket) {
  const BytesView region = attribute_of(bucket.attributes, object_attribute::region);
  return region.empty() ? usual_region : region;
}

Task<Response> head_bucket(Call& call) {
  CO_TRY_STATUS(co_await call.store.files().check_access(call.user, call.bucket.path, names::passable));
  HttpResponse response = empty_response();
  response.headers.emplace_back("x-amz-bucket-region", region_of(call.bucket));
  co_return response;
}

Task<Response> get_location(Call& call) {
  CO_TRY_STATUS(co_await call.store.files().check_access(call.user, call.bucket.path, names::passable));
  XmlWriter xml("LocationConstraint");
  co_return xml_response(xml.content(attribute_of(call.bucket.attributes, object_attribute::region)).finish());
}

/// Of a declared bucket only the declaration goes.
Task<Response> remove_bucket(Call& call) {
  const auto not_empty = fault(409, "BucketNotEmpty", "The bucket you tried to delete is not empty");
  if (call.bucket.is_declared() && call.bucket.entry.children > 0) co_return not_empty;
  const std::string path = fmt::format("{}/{}", buckets_path, call.bucket.name);
  const bool is_flat = call.bucket.flat && !call.bucket.is_declared();
  // A stranger must not make the groups close anything.
  if (is_flat) CO_TRY_STATUS(call.check_owner());
  const Status removed = co_await (is_flat ? call.store.flat().remove(call.user, path, *call.bucket.flat)
                                           : call.store.files().remove(call.user, path, false));
  if (!removed && removed.error().code == ErrorCode::closed)
    co_return fault(409, "OperationAborted", "The bucket was written to or changed meanwhile.");
  if (!removed && removed.error().code == ErrorCode::already_exists) co_return not_empty;
  if (!removed && removed.error().code == ErrorCode::not_found) co_return no_such_bucket();
  CO_TRY_STATUS(removed);
  co_return empty_response(204);
}

Task<Response> delete_bucket(Call& call) {
  AuditedAct act = call.audit("DELETE BUCKET");
  co_return recorded(act, co_await remove_bucket(call));
}

// Configurations that are stored.

/// Each `prepare` checks a document, and gives what is to be stored.
Checked<Bytes> without_spaces(BytesView text, std::string_view root) {
  TRY(const XmlElement document, parse_document(text, root));
  XmlWriter xml(root);
  for (const XmlElement& child : document.children) xml.copy(child);
  return xml.finish();
}

Task<Checked<Bytes>> prepare_cors(BytesView text, Call&) {
  CO_TRY_STATUS(CorsRules::parse(text));
  co_return without_spaces(text, CorsRules::root);
}

Task<Checked<Bytes>> prepare_policy(BytesView text, Call& call) {
  Member& member = call.context.member;
  // A role that the policy names may be newer than what this node has applied.
  if (call.has_logins())
    CO_TRY_STATUS(co_await member.metadata.barrier(call.context.executor.now() + NamesClient::patience));
  const Result<policy::Policy> rules = policy::Policy::parse(text, call.bucket.name, known_principals(call.context));
  if (!rules && rules.error().code == ErrorCode::unsupported) co_return not_implemented(rules.error().message);
  if (!rules) co_return fault(400, "MalformedPolicy", rules.error().message);
  if (rules->is_public() && PublicBlock::of(call.bucket.attributes).refuses_policies)
    co_return access_denied("The bucket blocks public policies.");
  if (!rules->fits_second_form()) CO_TRY_STATUS(co_await member.wait_for_level(ownership_feature_level));
  if (rules->has_deny())
    CO_TRY_STATUS(co_await make_flat(call, "Other protocols would pass a Deny by in a directory, so this policy"));
  co_return policy::Policy::stored_form(text, call.bucket.name,
                                        member.cluster.level() < ownership_feature_level ? 2 : 3);
}

// It concerns only transitions, which are refused. Terraform waits until it reads the value back.
constexpr std::string_view transition_size_header = "x-amz-transition-default-minimum-object-size";
constexpr std::string_view usual_transition_size = "all_storage_classes_128K";
constexpr std::string_view varying_transition_size = "varies_by_storage_class";
/// Ends a stored lifecycle document that has the second value.
constexpr std::string_view varying_mark = "<!--varies_by_storage_class-->";

Task<Checked<Bytes>> prepare_lifecycle(BytesView text, Call& call) {
  CO_TRY_STATUS(LifecycleRule::check(text));
  const std::string_view size = call.request.header(transition_size_header);
  const bool varies = size == varying_transition_size;
  if (!size.empty() && !varies && size != usual_transition_size)
    co_return invalid_argument(
        fmt::format("{} is {} or {}.", transition_size_header, usual_transition_size, varying_transition_size));
  CO_TRY(Bytes document, Checked<Bytes>(without_spaces(text, LifecycleRule::root)));
  if (LifecycleRule::needs_all_versions_mark(document)) {
    // A node of the release before would only put a delete marker on the key.
    CO_TRY_STATUS(co_await call.context.member.wait_for_level(ownership_feature_level));
    document += LifecycleRule::all_versions_mark;
  }
  call.common_headers.emplace_back(transition_size_header, varies ? size : usual_transition_size);
  co_return varies ? document.append(varying_mark) : document;
}

HttpResponse lifecycle_response(Bytes stored) {
  const bool varies = stored.ends_with(varying_mark);
  if (varies) stored.resize(stored.size() - varying_mark.size());
  if (stored.ends_with(LifecycleRule::all_versions_mark))
    stored.resize(stored.size() - LifecycleRule::all_versions_mark.size());
  HttpResponse response = xml_response(std::move(stored));
  response.headers.emplace_back(transition_size_header, varies ? varying_transition_size : usual_transition_size);
  return response;
}

Task<Checked<Bytes>> prepare_notifications(BytesView text, Call& call) {
  CO_TRY(const std::vector<NotificationRule> rules, NotificationRule::parse(text));
  const std::string writer = writer_of_notifications(call.context.access, call.bucket);
  for (const NotificationRule& rule : rules) {
    const Status topic = co_await check_destination(call.context, writer, rule.topic);
    if (!topic && Fault(topic.error()).status < 500)
      co_return invalid_argument(
          fmt::format("The bucket's owner cannot send to {}: {}", rule.topic, topic.error().message));
    CO_TRY_STATUS(topic);
  }
  if (!rules.empty()) CO_TRY_STATUS(co_await make_flat(call, "A notification"));
  co_return without_spaces(text, NotificationRule::root);
}

Task<Checked<Bytes>> prepare_encryption(BytesView text, Call& call) {
  constexpr std::string_view root = "ServerSideEncryptionConfiguration";
  CO_TRY(const XmlElement document, parse_document(text, root));
  const XmlElement* rule = document.children.size() == 1 ? document.find("Rule") : nullptr;
  const XmlElement* wanted = rule != nullptr ? rule->find("ApplyServerSideEncryptionByDefault") : nullptr;
  if (wanted == nullptr) co_return malformed_xml("it has one Rule with ApplyServerSideEncryptionByDefault");
  CO_TRY_STATUS(check_encryption_algorithm(trim(wanted->text_of("SSEAlgorithm"))));
  if (!wanted->text_of("KMSMasterKeyID").empty()) co_return invalid_argument("AES256 takes no KMSMasterKeyID.");
  co_return without_spaces(text, root);
}

Task<Checked<Bytes>> prepare_public_block(BytesView text, Call& call) {
  CO_TRY(const PublicBlock block, PublicBlock::parse(text));
  co_return block.document();
}

std::unexpected<Fault> acl_conflicts_with_ownership(std::string_view advice = {}) {
  return fault(400, "InvalidBucketAclWithObjectOwnership",
               fmt::format("Bucket cannot have ACLs set with ObjectOwnership's BucketOwnerEnforced setting{}", advice));
}

/// Checks that the request's bucket can get this ownership.
Task<Done> check_ownership(Call& call, Ownership wanted) {
  constexpr uint16_t others_enter = 01;
  if (!wanted.disables_acls() || Ownership::of(call.bucket.attributes).disables_acls()) co_return Done();
  if (call.bucket.attributes.contains(object_attribute::is_public)) co_return acl_conflicts_with_ownership();
  // An object's public ACL is also kept in its mode, by which other protocols go if the bucket lets others enter.
  if (call.has_logins() && (call.bucket.entry.mode & others_enter) != 0)
    co_return acl_conflicts_with_ownership(". Its mode lets all users in: set its ACL to private first");
  CO_TRY_STATUS(co_await call.context.member.wait_for_level(ownership_feature_level));  // older nodes would obey ACLs
  co_return Done();
}

Task<Checked<Bytes>> prepare_ownership(BytesView text, Call& call) {
  CO_TRY(const Ownership wanted, Ownership::parse(text));
  CO_TRY_STATUS(co_await check_ownership(call, wanted));
  co_return wanted.document();
}

Task<Checked<Bytes>> prepare_tags(BytesView text, Call&) {
  CO_TRY(const XmlElement document, parse_document(text, "Tagging"));
  CO_TRY(const Pairs tags, parse_tags(document, bucket_tags_max));
  co_return tags_document(tags);
}

struct Configuration {
  std::string_view parameter;
  const std::string& attribute;
  Task<Checked<Bytes>> (*prepare)(BytesView, Call&);
  std::string_view missing_code, words;
  int status_of_put;
};

const Configuration& configuration_of(const Request& request) {
  static const Configuration all[] = {
      {"cors", object_attribute::cors, prepare_cors, "NoSuchCORSConfiguration", "CORS", 200},
      {"policy", object_attribute::policy, prepare_policy, "NoSuchBucketPolicy", "POLICY", 204},
      {"lifecycle", object_attribute::lifecycle, prepare_lifecycle, "NoSuchLifecycleConfiguration", "LIFECYCLE", 200},
      {"notification", object_attribute::notifications, prepare_notifications, "", "NOTIFICATIONS", 200},
      {"encryption", object_attribute::encryption, prepare_encryption, "ServerSideEncryptionConfigurationNotFoundError",
       "ENCRYPTION", 200},
      {"publicAccessBlock", object_attribute::public_block, prepare_public_block,
       "NoSuchPublicAccessBlockConfiguration", "PUBLIC ACCESS BLOCK", 200},
      {"ownershipControls", object_attribute::ownership, prepare_ownership, "OwnershipControlsNotFoundError",
       "OWNERSHIP CONTROLS", 200},
      {"tagging", object_attribute::bucket_tags, prepare_tags, "NoSuchTagSet", "TAGS", 204}};
  const auto found = std::ranges::find_if(all, [&](const Configuration& each) { return request.has(each.parameter); });
  ASSERT(found != std::end(all));
  return *found;
}

Task<Response> get_configuration(Call& call) {
  const Configuration& which = configuration_of(call.request);
  const Bytes stored(attribute_of(call.bucket.attributes, which.attribute));
  if (stored.empty() && which.parameter == "notification")
    co_return xml_response(XmlWriter(NotificationRule::root).finish());
  CO_TRY_STATUS(call.check_owner());
  if (stored.empty()) co_return fault(404, which.missing_code, "The bucket has no such configuration.");
  if (which.parameter == "lifecycle") co_return lifecycle_response(stored);
  co_return which.parameter == "policy" ? HttpResponse::json(200, Bytes(policy::Policy::document_of(stored)))
                                        : xml_response(stored);
}

Task<Response> store_configuration(Call& call, const Configuration& which) {
  CO_TRY_STATUS(call.check_owner());
  CO_TRY(const Bytes text, co_await receive_text(call, configuration_bytes_max));
  CO_TRY(Bytes prepared, co_await which.prepare(text, call));
  CO_TRY_STATUS(co_await configure(call, which.attribute, std::move(prepared)));
  if (which.parameter == "lifecycle") call.expiry.look_soon_at(call.bucket.name);
  co_return empty_response(which.status_of_put);
}

Task<Response> put_configuration(Call& call) {
  const Configuration& which = configuration_of(call.request);
  AuditedAct act = call.audit(fmt::format("SET {} OF BUCKET", which.words));
  co_return recorded(act, co_await store_configuration(call, which));
}

Task<Response> delete_configuration(Call& call) {
  const Configuration& which = configuration_of(call.request);
  AuditedAct act = call.audit(fmt::format("DELETE {} OF BUCKET", which.words));
  CO_TRY_STATUS(recorded(act, co_await configure(call, which.attribute, std::nullopt)));
  co_return empty_response(204);
}

Task<Response> get_policy_status(Call& call) {
  CO_TRY_STATUS(call.check_owner());
  CO_TRY(const policy::Policy rules, policy_of(call.bucket));
  const Names::Attributes& attributes = call.bucket.attributes;
  const bool is_public =
      rules.is_public() || (attributes.contains(object_attribute::is_public) && !ignores_public_acls(attributes));
  co_return xml_response(XmlWriter("PolicyStatus").flag("IsPublic", is_public).finish());
}

/// What cannot be turned on is reported as off, since tools ask before they begin.
Task<Response> get_absent_configuration(Call& call) {
  constexpr std::pair<std::string_view, std::string_view> empty[] = {{"logging", "BucketLoggingStatus"},
                                                                     {"accelerate", "AccelerateConfiguration"}};
  constexpr std::pair<std::string_view, std::string_view> missing[] = {
      {"replication", "ReplicationConfigurationNotFoundError"}, {"website", "NoSuchWebsiteConfiguration"}};
  for (const auto& [parameter, root] : empty)
    if (call.request.has(parameter)) co_return xml_response(XmlWriter(root).finish());
  for (const auto& [parameter, code] : missing)
    if (call.request.has(parameter)) co_return fault(404, code, "The bucket has no such configuration.");
  co_return xml_response(XmlWriter("RequestPaymentConfiguration").text("Payer", "BucketOwner").finish());
}

// ACLs.

/// Whether the request's ACL, canned or a document, lets everybody read.
Task<Checked<bool>> receive_acl(Call& call, const std::string& owner) {
  if (const std::string_view canned = call.request.header("x-amz-acl"); !canned.empty())
    co_return is_public_acl(call.bucket, canned);
  CO_TRY(const XmlElement document, co_await receive_document(call, "AccessControlPolicy"));
  const XmlElement* grants = document.find("AccessControlList");
  if (grants == nullptr) co_return malformed_xml("AccessControlList is missing");
  bool is_public = false;
  for (const XmlElement& grant : grants->all("Grant")) {
    const XmlElement* grantee = grant.find("Grantee");
    if (grantee == nullptr) co_return malformed_xml("Grantee is missing");
    const std::string_view permission = grant.text_of("Permission");
    if (grantee->text_of("URI") == all_users && permission == "READ")
      is_public = true;
    else if (grantee->text_of("ID") != owner || permission != "FULL_CONTROL")
      co_return not_implemented("A grant other than FULL_CONTROL for the owner and READ for all users");
  }
  co_return is_public_acl(call.bucket, is_public ? "public-read" : "private");
}

struct Acl {
  Names::Entry entry{};
  bool is_public = false;
};

/// Of the object, or else of the bucket.
Task<Checked<Acl>> find_acl(Call& call) {
  const bool is_in_public_bucket = call.bucket.attributes.contains(object_attribute::is_public);
  const auto is_open = [&](const Names::Entry& entry) {
    return is_in_public_bucket && (entry.mode & everybody_reads) != 0;
  };
  if (call.key().empty()) {
    CO_TRY_STATUS(call.check_owner());
    co_return Acl{.entry = call.bucket.entry, .is_public = is_open(call.bucket.entry)};
  }
  CO_TRY(const OpenObject object, co_await open_named(call));
  co_return Acl{.entry = object.entry, .is_public = is_open(object.entry) || is_public_object(object)};
}

Task<Done> set_object_public(Call& call, const Names::Entry& entry, bool is_public) {
  // Without logins the mode lets all users of other protocols in.
  const bool sets_mode = call.has_logins() && entry.kind != Names::Kind::directory;
  const auto mode = static_cast<uint16_t>(is_public ? entry.mode | everybody_reads : entry.mode & ~07);
  if (call.bucket.flat) {
    CO_TRY_STATUS(call.check_owner());
    ObjectStep step;
    if (sets_mode) step.mutable_describe()->set_mode(mode);
    to_proto({{object_attribute::readable, is_public ? "1" : ""}}, *step.mutable_describe()->mutable_attributes());
    co_return co_await describe_named(call, std::move(step));
  }
  if (!call.user.administrator && call.user.name != entry.owner) co_return access_denied();
  // By its id, so that the ACL does not reach another object that has taken the key.
  const std::string path = Names::path_by_id(entry.id);
  ClusterFiles& files = call.store.files();
  if (sets_mode) CO_TRY_STATUS(co_await files.set_mode(call.user, path, mode));
  const Status marked = co_await files.set_any_attribute(administrator, path, object_attribute::readable,
                                                         is_public ? std::optional<Bytes>("1") : std::nullopt);
  if (!marked && (is_public || marked.error().code != ErrorCode::not_found)) co_return fail(marked.error());
  co_return Done();
}

/// Where ACLs are disabled, AWS still accepts the one that every object has then: full control for the bucket's owner.
Task<Response> confirm_disabled_acl(Call& call) {
  const std::string_view canned = call.request.header("x-amz-acl");
  if (call.key().empty() || (!canned.empty() && canned != "bucket-owner-full-control")) co_return acls_not_supported();
  const Checked<bool> is_public = co_await receive_acl(call, call.bucket.entry.owner);
  if (!is_public && is_public.error().status != 501) co_return std::unexpected(is_public.error());
  if (!is_public || *is_public) co_return acls_not_supported();
  co_return empty_response();
}

Task<Response> change_acl(Call& call) {
  CO_TRY(const Acl acl, co_await find_acl(call));
  if (Ownership::of(call.bucket.attributes).disables_acls()) co_return co_await confirm_disabled_acl(call);
  CO_TRY(const bool is_public, co_await receive_acl(call, acl.entry.owner));
  CO_TRY_STATUS(
      co_await (call.key().empty() ? set_public(call, is_public) : set_object_public(call, acl.entry, is_public)));
  co_return empty_response();
}

/// Creates a directory or a flat bucket, as the request and the setting want it.
Task<Status> make_wanted_bucket(Call& call) {
  flat::FlatBucket wanted;
  wanted.set_has_locks(folded(call.request.header("x-amz-bucket-object-lock-enabled")) == "true");
  if (wanted.has_locks()) wanted.set_versioning(flat::FlatBucket::ENABLED);
  if (wanted.has_locks() || call.context.settings.flag(s3_flat_buckets))
    return call.store.make_flat_bucket(call.user, call.request.bucket(), wanted);
  return call.store.make_bucket(call.user, call.request.bucket());
}

/// The ownership that CreateBucket asks for, if it does.
Task<Checked<std::optional<Ownership>>> wanted_ownership(Call& call, bool is_public) {
  const std::string_view name = call.request.header("x-amz-object-ownership");
  if (name.empty()) co_return std::nullopt;
  CO_TRY(const Ownership wanted, Ownership::named(name));
  if (!wanted.disables_acls()) co_return wanted;
  if (is_public) co_return acl_conflicts_with_ownership();
  CO_TRY_STATUS(co_await call.context.member.wait_for_level(ownership_feature_level));
  co_return wanted;
}

/// Stores what CreateBucket asks for beside the bucket itself. The request may be repeated for a bucket that has a
/// policy by now, and must not get past its Deny.
Task<Done> configure_created(Call& call, const XmlElement& wanted, std::optional<Ownership> ownership, bool is_public) {
  if (ownership) {
    CO_TRY_STATUS(co_await check_not_denied(call, {.action = "PutBucketOwnershipControls"}));
    CO_TRY_STATUS(co_await check_ownership(call, *ownership));
    CO_TRY_STATUS(co_await configure(call, object_attribute::ownership, ownership->document()));
    call.bucket.attributes[object_attribute::ownership] = ownership->document();
  }
  if (const XmlElement* tags = wanted.find("Tags")) {
    CO_TRY_STATUS(co_await check_not_denied(call, {.action = "PutBucketTagging"}));
    XmlElement tagging{.children = {*tags}};
    tagging.children.front().name = "TagSet";
    CO_TRY(const Pairs pairs, parse_tags(tagging, bucket_tags_max));
    CO_TRY_STATUS(co_await configure(call, object_attribute::bucket_tags, tags_document(pairs)));
  }
  if (is_public) {
    CO_TRY_STATUS(co_await check_not_denied(call, {.action = "PutBucketAcl"}));
    CO_TRY_STATUS(co_await put_acl(call));
  }
  co_return Done();
}

bool is_listed_for(const Call& call, const std::string& name, const Names::Entry& entry) {
  const FileUser& user = call.user;
  const bool is_link = entry.kind == Names::Kind::symlink;
  if (!is_bucket_name(name) || (!is_link && entry.kind != Names::Kind::directory)) return false;
  const Names::Caller caller{.user = user.name, .groups = user.groups, .administrator = user.administrator, .now = {}};
  return names::may(caller, entry, names::readable) || (!is_link && is_listed_by_named_policy(call, name));
}

}  // namespace

Task<Response> get_acl(Call& call) {
  CO_TRY(const Acl acl, co_await find_acl(call));
  // As at AWS, the answer shows the permissions that are in effect, and not those that are stored.
  const Names::Attributes& attributes = call.bucket.attributes;
  const Names::Entry& entry = Ownership::of(attributes).disables_acls() ? call.bucket.entry : acl.entry;
  const auto grant = [](std::string_view type, std::string_view grantee, std::string_view permission) {
    return fmt::format(R"(<Grant><Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="{}">)"
                       "{}</Grantee><Permission>{}</Permission></Grant>",
                       type, grantee, permission);
  };
  XmlWriter xml("AccessControlPolicy");
  add_owner(xml, "Owner", entry.owner);
  xml.open("AccessControlList");
  if (acl.is_public && !ignores_public_acls(attributes))
    xml.markup(grant("Group", fmt::format("<URI>{}</URI>", all_users), "READ"));
  const std::string owner = escape_xml(entry.owner);
  xml.markup(grant("CanonicalUser", fmt::format("<ID>{0}</ID><DisplayName>{0}</DisplayName>", owner), "FULL_CONTROL"));
  co_return xml_response(xml.finish());
}

Task<Response> put_acl(Call& call) {
  if (!call.key().empty()) co_return co_await change_acl(call);
  AuditedAct act = call.audit("SET ACL OF BUCKET");
  co_return recorded(act, co_await change_acl(call));
}

Task<Response> list_buckets(Call& call) {
  constexpr uint32_t buckets_max = 10'000;
  CO_TRY(const uint32_t max, call.request.count("max-buckets", buckets_max));
  if (max == 0) co_return invalid_argument("max-buckets is at least 1.");
  const std::string_view prefix = call.request.parameter("prefix"), region = call.request.parameter("bucket-region");
  std::string after(call.request.parameter("continuation-token")), last;
  XmlWriter xml("ListAllMyBucketsResult");
  add_owner(xml, "Owner", call.user.name);
  xml.open("Buckets");
  uint32_t listed = 0;
  for (bool more = true; more && listed <= max;) {
    const auto page =
        co_await call.store.files().list(administrator, std::string(buckets_path), after, Names::page_entries_max);
    if (!page && page.error().code == ErrorCode::not_found) break;
    CO_TRY_STATUS(page);
    more = page->more;
    for (const auto& [name, entry] : page->entries) {
      after = name;
      if (!name.starts_with(prefix) || !is_listed_for(call, name, entry)) continue;
      if (!region.empty()) {
        const Checked<Bucket> bucket = co_await call.store.find_bucket(name);
        if (!bucket && bucket.error().status != 404) co_return std::unexpected(bucket.error());
        if (!bucket || region_of(*bucket) != region) continue;
      }
      if (++listed > max) break;
      // Reading leaves the time of access as it was at the creation.
      xml.open("Bucket").text("Name", name).text("CreationDate", iso_time(entry.accessed, true));
      if (!region.empty()) xml.text("BucketRegion", region);
      xml.close();
      last = name;
    }
  }
  xml.close();
  if (listed > max) xml.text("ContinuationToken", last);
  if (!prefix.empty()) xml.text("Prefix", prefix);
  co_return xml_response(xml.finish());
}

Task<Response> create_bucket(Call& call) {
  constexpr size_t region_bytes_max = 64;
  const std::string& name = call.request.bucket();
  if (!is_bucket_name(name))
    co_return fault(400, "InvalidBucketName",
                    "A bucket's name has 3 to 63 lower-case letters, digits, dots and hyphens.");
  if (!may_create_bucket(call, name))
    co_return access_denied(fmt::format("This needs MODIFY on the file {}/{}, or a policy that allows s3:CreateBucket.",
                                        buckets_path, name));
  CO_TRY(const bool is_public, is_public_acl(call.bucket, call.request.header("x-amz-acl")));
  CO_TRY(const std::optional<Ownership> ownership, co_await wanted_ownership(call, is_public));
  CO_TRY(const Bytes text, co_await receive_text(call, configuration_bytes_max));
  CO_TRY(const XmlElement wanted,
         text.empty() ? Checked<XmlElement>() : parse_document(text, "CreateBucketConfiguration"));
  std::string region(trim(wanted.text_of("LocationConstraint")));
  if (region.size() > region_bytes_max) co_return fault(400, "InvalidLocationConstraint", "The region is too long.");
  if (region == usual_region) region.clear();
  const Status made = co_await make_wanted_bucket(call);
  if (!made && made.error().code != ErrorCode::already_exists) co_return fail(made.error());
  const Checked<Bucket> bucket = co_await call.store.find_bucket(name);
  if (!bucket && bucket.error().status != 404) co_return std::unexpected(bucket.error());
  if (bucket) call.bucket = *bucket;
  if (!bucket || !call.check_owner())
    co_return fault(409, "BucketAlreadyExists", "The requested bucket name is not available.");
  // As in S3, only the usual region takes a second request as the first.
  const bool lacks_locks = folded(call.request.header("x-amz-bucket-object-lock-enabled")) == "true" &&
                           !(bucket->flat && bucket->flat->has_locks());
  if (!made && (!region.empty() || lacks_locks))
    co_return fault(409, "BucketAlreadyOwnedByYou", "Your previous request to create the named bucket succeeded.");
  if (!region.empty()) CO_TRY_STATUS(co_await configure(call, object_attribute::region, region));
  CO_TRY_STATUS(co_await configure_created(call, wanted, ownership, is_public));
  co_return HttpResponse{.status = 200, .headers = {{"Location", "/" + name}}, .body = {}};
}

std::span<const Operation> bucket_operations() {
  using enum HttpMethod;
  static constexpr Operation all[] = {
      {get, "location", get_location, "GetBucketLocation"},
      {get, "acl", get_acl, "GetBucketAcl"},
      {put, "acl", put_acl, "PutBucketAcl"},
      {post, "delete", delete_objects, Operation::asks_itself},
      {get, "cors", get_configuration, "GetBucketCORS"},
      {put, "cors", put_configuration, "PutBucketCORS"},
      {delete_, "cors", delete_configuration, "PutBucketCORS"},
      {get, "policy", get_configuration, "GetBucketPolicy"},
      {put, "policy", put_configuration, "PutBucketPolicy"},
      {delete_, "policy", delete_configuration, "DeleteBucketPolicy"},
      {get, "policyStatus", get_policy_status, "GetBucketPolicyStatus"},
      {get, "lifecycle", get_configuration, "GetLifecycleConfiguration"},
      {put, "lifecycle", put_configuration, "PutLifecycleConfiguration"},
      {delete_, "lifecycle", delete_configuration, "PutLifecycleConfiguration"},
      {get, "tagging", get_configuration, "GetBucketTagging"},
      {put, "tagging", put_configuration, "PutBucketTagging"},
      {delete_, "tagging", delete_configuration, "PutBucketTagging"},
      {get, "notification", get_configuration, "GetBucketNotification"},
      {put, "notification", put_configuration, "PutBucketNotification"},
      {get, "encryption", get_configuration, "GetEncryptionConfiguration"},
      {put, "encryption", put_configuration, "PutEncryptionConfiguration"},
      {delete_, "encryption", delete_configuration, "PutEncryptionConfiguration"},
      {get, "publicAccessBlock", get_configuration, "GetBucketPublicAccessBlock"},
      {put, "publicAccessBlock", put_configuration, "PutBucketPublicAccessBlock"},
      {delete_, "publicAccessBlock", delete_configuration, "PutBucketPublicAccessBlock"},
      {get, "ownershipControls", get_configuration, "GetBucketOwnershipControls"},
      {put, "ownershipControls", put_configuration, "PutBucketOwnershipControls"},
      {delete_, "ownershipControls", delete_configuration, "PutBucketOwnershipControls"},
      {get, "logging", get_absent_configuration, "GetBucketLogging"},
      {get, "accelerate", get_absent_configuration, "GetAccelerateConfiguration"},
      {get, "replication", get_absent_configuration, "GetReplicationConfiguration"},
      {get, "website", get_absent_configuration, "GetBucketWebsite"},
      {get, "requestPayment", get_absent_configuration, "GetBucketRequestPayment"},
      {head, "", head_bucket, "ListBucket"},
      {put, "", create_bucket, ""},
      {post, "", post_object, Operation::asks_itself},
      {delete_, "", delete_bucket, "DeleteBucket"}};
  return all;
}

}  // namespace asterism::s3
