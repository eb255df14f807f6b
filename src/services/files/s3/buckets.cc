// Buckets, their configurations, and canned ACLs.
#include "services/files/names_records.h"
#include "services/files/object_attributes.h"
#include "services/files/s3/bodies.h"
#include "services/files/s3/bucket_rules.h"
#include "services/files/s3/expiry.h"

namespace asterism::s3 {

namespace {

constexpr uint16_t everybody_reads = 04, everybody_lists = 05;
constexpr std::string_view usual_region = "us-east-1", all_users = "http://acs.amazonaws.com/groups/global/AllUsers";

/// The outcome for the audit log.
template <class T>
Checked<T> recorded(AuditedAct& act, Checked<T> outcome) {
  (void)act.end(outcome ? Status() : fail(ErrorCode::invalid_argument, "{}", outcome.error().message));
  return outcome;
}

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
  const Status removed = co_await call.store.files().remove(call.user, path, false);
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

/// Each `prepare` checks a document, and gives what a GET is to return.
Checked<Bytes> without_spaces(BytesView text, std::string_view root) {
  TRY(const XmlElement document, XmlElement::parse(text, root));
  XmlWriter xml(root);
  for (const XmlElement& child : document.children) xml.copy(child);
  return xml.finish();
}

Checked<Bytes> prepare_cors(BytesView text, const Bucket&) {
  TRY_STATUS(CorsRules::parse(text));
  return without_spaces(text, CorsRules::root);
}

Checked<Bytes> prepare_policy(BytesView text, const Bucket& bucket) {
  TRY_STATUS(PublicPolicy::parse(text, bucket.name));
  return Bytes(text);
}

Checked<Bytes> prepare_lifecycle(BytesView text, const Bucket&) {
  TRY_STATUS(LifecycleRule::parse(text));
  return without_spaces(text, LifecycleRule::root);
}

Checked<Bytes> prepare_tags(BytesView text, const Bucket&) {
  TRY(const XmlElement document, XmlElement::parse(text, "Tagging"));
  TRY(const Pairs tags, parse_tags(document, bucket_tags_max));
  return tags_document(tags);
}

struct Configuration {
  std::string_view parameter;
  const std::string& attribute;
  Checked<Bytes> (*prepare)(BytesView, const Bucket&);
  std::string_view missing_code, words;
  int status_of_put;
};

const Configuration& configuration_of(const Request& request) {
  static const Configuration all[] = {
      {"cors", object_attribute::cors, prepare_cors, "NoSuchCORSConfiguration", "CORS", 200},
      {"policy", object_attribute::policy, prepare_policy, "NoSuchBucketPolicy", "POLICY", 204},
      {"lifecycle", object_attribute::lifecycle, prepare_lifecycle, "NoSuchLifecycleConfiguration", "LIFECYCLE", 200},
      {"tagging", object_attribute::bucket_tags, prepare_tags, "NoSuchTagSet", "TAGS", 204}};
  const auto found = std::ranges::find_if(all, [&](const Configuration& each) { return request.has(each.parameter); });
  ASSERT(found != std::end(all));
  return *found;
}

Task<Response> get_configuration(Call& call) {
  const Configuration& which = configuration_of(call.request);
  CO_TRY_STATUS(call.check_owner());
  const Bytes stored(attribute_of(call.bucket.attributes, which.attribute));
  if (stored.empty()) co_return fault(404, which.missing_code, "The bucket has no such configuration.");
  co_return which.parameter == "policy" ? HttpResponse::json(200, stored) : xml_response(stored);
}

Task<Response> store_configuration(Call& call, const Configuration& which) {
  CO_TRY_STATUS(call.check_owner());
  CO_TRY(const Bytes text, co_await receive_text(call, configuration_bytes_max));
  CO_TRY(Bytes prepared, which.prepare(text, call.bucket));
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

/// What cannot be turned on is reported as off, since tools ask before they begin.
Task<Response> get_absent_configuration(Call& call) {
  constexpr std::pair<std::string_view, std::string_view> empty[] = {{"versioning", "VersioningConfiguration"},
                                                                     {"notification", "NotificationConfiguration"},
                                                                     {"logging", "BucketLoggingStatus"},
                                                                     {"accelerate", "AccelerateConfiguration"}};
  constexpr std::pair<std::string_view, std::string_view> missing[] = {
      {"object-lock", "ObjectLockConfigurationNotFoundError"},
      {"encryption", "ServerSideEncryptionConfigurationNotFoundError"},
      {"replication", "ReplicationConfigurationNotFoundError"},
      {"website", "NoSuchWebsiteConfiguration"},
      {"publicAccessBlock", "NoSuchPublicAccessBlockConfiguration"},
      {"ownershipControls", "OwnershipControlsNotFoundError"}};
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
    co_return is_public_acl(canned);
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
  co_return is_public;
}

/// Of the object, or else of the bucket.
Task<Checked<Names::Entry>> find_acl_entry(Call& call) {
  if (call.key().empty()) {
    CO_TRY_STATUS(call.check_owner());
    co_return call.bucket.entry;
  }
  CO_TRY(const OpenObject object, co_await open_object(call, call.bucket, call.key(), false));
  co_return object.entry;
}

Task<Response> change_acl(Call& call) {
  CO_TRY(const Names::Entry entry, co_await find_acl_entry(call));
  CO_TRY(const bool is_public, co_await receive_acl(call, entry.owner));
  if (call.key().empty()) {
    CO_TRY_STATUS(co_await set_public(call, is_public));
  } else if (call.has_logins() && entry.kind != Names::Kind::directory) {
    const auto mode = static_cast<uint16_t>(is_public ? entry.mode | everybody_reads : entry.mode & ~07);
    CO_TRY_STATUS(co_await call.store.files().set_mode(call.user, call.bucket.path_of(call.key()), mode));
  }
  co_return empty_response();
}

bool is_listed_for(const FileUser& user, std::string_view name, const Names::Entry& entry) {
  const bool is_link = entry.kind == Names::Kind::symlink;
  if (!is_bucket_name(name) || (!is_link && entry.kind != Names::Kind::directory)) return false;
  const Names::Caller caller{.user = user.name, .groups = user.groups, .administrator = user.administrator, .now = {}};
  return names::may(caller, entry, names::readable);
}

}  // namespace

Task<Response> get_acl(Call& call) {
  CO_TRY(const Names::Entry entry, co_await find_acl_entry(call));
  const auto grant = [](std::string_view type, std::string_view grantee, std::string_view permission) {
    return fmt::format(R"(<Grant><Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="{}">)"
                       "{}</Grantee><Permission>{}</Permission></Grant>",
                       type, grantee, permission);
  };
  XmlWriter xml("AccessControlPolicy");
  add_owner(xml, "Owner", entry.owner);
  xml.open("AccessControlList");
  if (call.bucket.attributes.contains(object_attribute::is_public) && (entry.mode & everybody_reads) != 0)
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
      if (!name.starts_with(prefix) || !is_listed_for(call.user, name, entry)) continue;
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
  CO_TRY(const bool is_public, is_public_acl(call.request.header("x-amz-acl")));
  CO_TRY(const Bytes text, co_await receive_text(call, configuration_bytes_max));
  CO_TRY(const XmlElement wanted,
         text.empty() ? Checked<XmlElement>() : XmlElement::parse(text, "CreateBucketConfiguration"));
  std::string region(trimmed(wanted.text_of("LocationConstraint")));
  if (region.size() > region_bytes_max) co_return fault(400, "InvalidLocationConstraint", "The region is too long.");
  if (region == usual_region) region.clear();
  const Status made = co_await call.store.make_bucket(call.user, name);
  if (!made && made.error().code != ErrorCode::already_exists) co_return fail(made.error());
  const Checked<Bucket> bucket = co_await call.store.find_bucket(name);
  if (!bucket && bucket.error().status != 404) co_return std::unexpected(bucket.error());
  if (bucket) call.bucket = *bucket;
  if (!bucket || !call.check_owner())
    co_return fault(409, "BucketAlreadyExists", "The requested bucket name is not available.");
  // As in S3, only the usual region takes a second request as the first.
  if (!made && !region.empty())
    co_return fault(409, "BucketAlreadyOwnedByYou", "Your previous request to create the named bucket succeeded.");
  if (!region.empty()) CO_TRY_STATUS(co_await configure(call, object_attribute::region, region));
  if (const XmlElement* tags = wanted.find("Tags")) {
    XmlElement tagging{.children = {*tags}};
    tagging.children.front().name = "TagSet";
    CO_TRY(const Pairs pairs, parse_tags(tagging, bucket_tags_max));
    CO_TRY_STATUS(co_await configure(call, object_attribute::bucket_tags, tags_document(pairs)));
  }
  if (is_public) CO_TRY_STATUS(co_await put_acl(call));
  co_return HttpResponse{.status = 200, .headers = {{"Location", "/" + name}}, .body = {}};
}

std::span<const Operation> bucket_operations() {
  using enum HttpMethod;
  static const std::vector<Operation> all = [] {
    std::vector<Operation> operations{{get, "location", get_location, Operation::Reads::location},
                                      {get, "acl", get_acl},
                                      {put, "acl", put_acl},
                                      {post, "delete", delete_objects}};
    for (const std::string_view parameter : {"cors", "policy", "lifecycle", "tagging"})
      operations.insert(operations.end(), {{get, parameter, get_configuration},
                                           {put, parameter, put_configuration},
                                           {delete_, parameter, delete_configuration}});
    for (const std::string_view parameter :
         {"versioning", "notification", "logging", "accelerate", "object-lock", "encryption", "replication", "website",
          "publicAccessBlock", "ownershipControls", "requestPayment"})
      operations.push_back({get, parameter, get_absent_configuration});
    operations.insert(operations.end(), {{head, "", head_bucket, Operation::Reads::listing},
                                         {put, "", create_bucket},
                                         {post, "", post_object},
                                         {delete_, "", delete_bucket}});
    return operations;
  }();
  return all;
}

}  // namespace asterism::s3
