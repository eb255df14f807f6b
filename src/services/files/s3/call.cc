#include "services/files/s3/call.h"

#include "engine/base/ascii.h"
#include "engine/base/parse_as.h"
#include "engine/base/utf8.h"
#include "front/access/over_limit.h"
#include "services/files/names_objects.h"
#include "services/files/object_attributes.h"
#include "services/files/s3/access.h"
#include "services/files/s3/notification_rules.h"
#include "services/files/s3/ownership.h"
#include "services/files/s3/public_block.h"

namespace asterism::s3 {

void Call::act_as(Signer who) {
  signer = std::move(who);
  if (!has_logins()) {
    const std::string name = signer.name.empty() ? "anonymous" : to_utf8(signer.name);
    user = {.name = std::string(cut_utf8(name, Names::principal_bytes_max)), .groups = {}, .administrator = true};
  } else {
    user = signer.name.empty() ? FileUser() : FileUser::of(Principal(context.access, signer.name));
  }
  requester = user;
}

Done Call::count_request() {
  if (!user.login || limits.take(user.name, context.executor.now())) return {};
  return fault(503, "SlowDown", over_limit_message(user.name));
}

std::string Call::location_of(std::string_view object) const {
  return fmt::format("{}://{}{}/{}", context.clients_tls ? "https" : "http", request.header("host"),
                     request.is_virtual_host() ? "" : "/" + bucket.name, percent_encode(object, "/"));
}

Done Call::check_signed_or_policy() const {
  const bool is_anonymous = has_logins() && signer.name.empty();
  return is_anonymous && !bucket.attributes.contains(object_attribute::policy) ? access_denied() : Done();
}

Done Call::check_owner() const {
  if (user.administrator || (!user.name.empty() && user.name == bucket.entry.owner)) return {};
  return access_denied("Only the owner of the bucket and superusers may do this.");
}

bool is_account_number(std::string_view text) { return text.size() == 12 && parse_as<uint64_t>(text); }

Done Call::check_expected_owner(std::string_view header, const Bucket& of) const {
  const std::string_view expected = request.header(header);
  // Without logins, anybody can give any name.
  if (!has_logins() || expected.empty() || is_account_number(expected) || expected == of.entry.owner) return {};
  return access_denied(fmt::format("The bucket has another owner than {} names.", header));
}

Checked<uint32_t> part_number_of(const Request& request) {
  const uint64_t number = parse_as<uint64_t>(request.parameter("partNumber")).value_or(0);
  if (number > 0 && number <= NamesObjects::parts_max) return static_cast<uint32_t>(number);
  return invalid_argument(
      fmt::format("Part number must be an integer between 1 and {}, inclusive", NamesObjects::parts_max));
}

Done Call::check_new_key(std::string_view object) const {
  if (object.size() > key_bytes_max)
    return fault(400, "KeyTooLongError", fmt::format("A key has at most {} bytes.", key_bytes_max));
  return bucket.check_key(object);
}

Done check_version(const Bucket& bucket, VersionId version) {
  if (bucket.flat || version.value_or(0) == 0) return {};
  return invalid_argument("Invalid version id specified: only flat buckets have versions.");
}

Checked<bool> is_public_acl(const Bucket& bucket, std::string_view acl) {
  if ((acl.starts_with("public-") || acl == "authenticated-read") && PublicBlock::of(bucket.attributes).refuses_acls)
    return access_denied("The bucket blocks public ACLs.");
  if (acl == "public-read") return true;
  if (acl.empty() || acl == "private" || acl == "bucket-owner-full-control" || acl == "bucket-owner-read") return false;
  return not_implemented(fmt::format("The ACL {}", acl));
}

Done check_encryption_algorithm(std::string_view algorithm) {
  if (algorithm == encryption_algorithm) return {};
  if (algorithm.starts_with("aws:kms")) return not_implemented("Encryption with keys of KMS, unlike AES256,");
  return invalid_argument("The encryption method specified is not supported.");
}

void Call::report_encryption(bool is_encrypted) {
  if (is_encrypted) common_headers.emplace_back(encryption_header, encryption_algorithm);
}

ObjectStep Call::new_put() const {
  constexpr uint16_t read_and_write = 0666, of_others = 07, others_read = 04, others_enter = 01;
  const uint16_t of_bucket = bucket.entry.mode;
  uint32_t mode = (of_bucket & read_and_write) | 0600;
  // As in S3, the ACL of a bucket does not publish its objects.
  if (has_logins() && bucket.attributes.contains(object_attribute::is_public)) mode &= ~of_others;
  ObjectStep step;
  step.mutable_put()->set_mode(mode);
  // Where the bucket keeps others out, its mode alone decides later whether they reach what is in it.
  const uint16_t opened = (of_bucket & others_enter) == 0 ? others_read | others_enter : 0;
  step.mutable_put()->set_directory_mode(of_bucket | 0700 | opened);
  const bool is_post = request.http().method == HttpMethod::post;
  const bool copies = request.find_header("x-amz-copy-source") != nullptr;
  if (is_post) set_event(step, request.has("uploadId") ? event_name::complete : event_name::post);
  if (!is_post) set_event(step, copies ? event_name::copy : event_name::put);
  return step;
}

Checked<ObjectStep> Call::new_put(std::string_view object, const HttpHeaders& headers) const {
  const auto header = [&](std::string_view name) {
    const std::string* value = find_pair(headers, name);
    return value != nullptr ? std::string_view(*value) : "";
  };
  const std::string_view acl = header("x-amz-acl");
  // Clients such as rclone send `private` with every upload. It grants nothing to anybody but the bucket's owner.
  const bool grants_nothing = acl.empty() || acl == "private" || acl == "bucket-owner-full-control";
  if (!grants_nothing && Ownership::of(bucket.attributes).disables_acls()) return acls_not_supported();
  TRY(const bool is_public, is_public_acl(bucket, acl));
  TRY(Names::Attributes attributes, locks_to_store(*this, object, headers));
  ObjectStep step = new_put();
  const HttpHeaders* form = is_form_upload(request) ? &headers : nullptr;
  // A policy may go by an object's tags.
  if (!header("x-amz-tagging").empty())
    TRY_STATUS(authorize_also(*this, {.action = "PutObjectTagging", .key = object, .described_by = form}, false));
  if (is_public) {
    TRY_STATUS(authorize_also(*this, {.action = "PutObjectAcl", .key = object, .described_by = form}, false));
    step.mutable_put()->set_mode(step.put().mode() | names::readable);
    attributes[object_attribute::readable] = "1";
  }
  const auto encryption = std::ranges::find(headers, encryption_header, &HttpHeaders::value_type::first);
  if (encryption != headers.end()) TRY_STATUS(check_encryption_algorithm(encryption->second));
  if (encryption != headers.end() || bucket.attributes.contains(object_attribute::encryption))
    attributes[object_attribute::encrypted] = "1";
  to_proto(attributes, *step.mutable_put()->mutable_attributes());
  return step;
}

void Call::add_version(HttpHeaders& headers, const ObjectAnswer& of) const {
  if (of.number() != 0 && (!of.is_null() || bucket.has_versions()))
    headers.emplace_back("x-amz-version-id", version_id_of(of));
}

void add_new_version(HttpHeaders& headers, const ObjectAnswer& stored) {
  if (stored.number() != 0 && !stored.is_null()) headers.emplace_back("x-amz-version-id", version_id_of(stored));
}

void Call::set_event(ObjectStep& step, std::string_view name) const {
  if (!bucket.flat) return;
  flat::ObjectEvent& event = *step.add_events();
  event.set_name(std::string(name));
  event.set_user(requester.name);
  event.set_client(request.http().from.host);
  if (const std::string* id = find_pair(common_headers, "x-amz-request-id")) event.set_request_id(*id);
}

void Call::set_condition(ObjectStep& step) const {
  for (const std::string_view etag : list_items(request.header("if-match")))
    step.mutable_condition()->add_matches(std::string(plain_etag(etag)));
  for (const std::string_view etag : list_items(request.header("if-none-match")))
    step.mutable_condition()->add_differs(std::string(plain_etag(etag)));
}

Task<Status> Call::begin_response(HttpResponse head, uint64_t body_bytes) {
  std::ranges::move(common_headers, std::back_inserter(head.headers));
  return exchange.begin(std::move(head), body_bytes);
}

AuditedAct Call::audit(std::string_view what) const {
  return {context.audit, role_name(requester.login), request.http().from, fmt::format("{} {}", what, request.bucket())};
}

FileUser owner_of(const ServiceContext& context, const Bucket& bucket) {
  const std::string& owner = bucket.entry.owner;
  if (context.logins == nullptr) return administrator;
  return context.access.role(owner) != nullptr ? FileUser::of(Principal(context.access, owner))
                                               : FileUser::named(owner);
}

HttpResponse xml_response(Bytes document) {
  return {.status = 200, .headers = {{"Content-Type", "application/xml"}}, .body = std::move(document)};
}

HttpResponse empty_response(int status) { return {.status = status, .headers = {}, .body = {}}; }

void add_owner(XmlWriter& xml, std::string_view element, std::string_view owner) {
  xml.open(element).text("ID", owner).text("DisplayName", owner).close();
}

void add_checksum(HttpHeaders& headers, const Digests& digests) {
  if (!digests.kind) return;
  headers.emplace_back(names_of(*digests.kind).header, digests.checksum_text());
  headers.emplace_back("x-amz-checksum-type", digests.type_text());
}

void add_checksum(XmlWriter& xml, const Digests& digests) {
  if (!digests.kind) return;
  xml.text(names_of(*digests.kind).element, digests.checksum_text()).text("ChecksumType", digests.type_text());
}

}  // namespace asterism::s3
