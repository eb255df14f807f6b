// Versioning and object locks: their configurations, and the retention and legal hold of a version.
#include "engine/base/ascii.h"
#include "engine/base/calendar.h"
#include "engine/base/parse_as.h"
#include "services/files/flat/locks.h"
#include "services/files/object_attributes.h"
#include "services/files/s3/access.h"
#include "services/files/s3/bucket_rules.h"

namespace asterism::s3 {

using flat::FlatBucket;
using flat::Retention;

namespace {

std::optional<Retention::Mode> parse_retention_mode(std::string_view text) {
  if (text == "GOVERNANCE") return Retention::Mode::governance;
  if (text == "COMPLIANCE") return Retention::Mode::compliance;
  return std::nullopt;
}

std::string_view name_of(Retention::Mode mode) {
  return mode == Retention::Mode::governance ? "GOVERNANCE" : "COMPLIANCE";
}

Checked<WallTime> parse_retention_end(std::string_view text, WallTime now) {
  constexpr int64_t last_ms = 253'402'300'799'000;  // of the year 9999
  const std::optional<int64_t> ms = parse_timestamp(text);
  if (!ms || *ms > last_ms) return invalid_argument("The retain until date must be provided in ISO 8601 format");
  if (*ms <= now.us / 1000) return invalid_argument("The retain until date must be in the future!");
  return WallTime{*ms * 1000};
}

Done check_has_locks(const Bucket& bucket) {
  if (bucket.flat && bucket.flat->has_locks()) return {};
  return invalid_request("Bucket is missing Object Lock Configuration");
}

/// Whoever may enter the bucket sees how it keeps versions.
Done check_may_see(const Call& call) {
  if (call.bucket.flat) TRY_STATUS(call.store.check_flat_access(call.user, call.bucket, 0));
  return {};
}

/// A refusal of `edit` is the bucket's state.
Task<Done> change_state(Call& call, std::function<Status(FlatBucket&)> edit) {
  const Status changed = co_await call.store.flat().change(call.bucket.path, call.bucket.flat->id(), std::move(edit));
  if (changed) co_return Done();
  if (changed.error().code == ErrorCode::invalid_argument)
    co_return fault(409, "InvalidBucketState", changed.error().message);
  if (changed.error().code == ErrorCode::not_found) co_return no_such_bucket();
  co_return fail(changed.error());
}

Task<Response> get_versioning(Call& call) {
  CO_TRY_STATUS(check_may_see(call));
  XmlWriter xml("VersioningConfiguration");
  if (call.bucket.has_versions())
    xml.text("Status", call.bucket.flat->versioning() == FlatBucket::ENABLED ? "Enabled" : "Suspended");
  co_return xml_response(xml.finish());
}

Task<Response> change_versioning(Call& call) {
  CO_TRY_STATUS(call.check_owner());
  CO_TRY(const XmlElement document, co_await receive_document(call, "VersioningConfiguration"));
  for (const XmlElement& part : document.children) {
    const bool is_off = (part.name == "MfaDelete" || part.name == "MFADelete") && part.text == "Disabled";
    if (part.name != "Status" && !is_off) co_return not_implemented(part.name + " of versioning");
  }
  const std::string_view status = trim(document.text_of("Status"));
  if (status != "Enabled" && status != "Suspended") co_return malformed_xml("Status is Enabled or Suspended");
  // Terraform suspends the versioning of buckets that never had any. A directory keeps none as it is.
  if (status == "Suspended" && !call.bucket.flat) co_return empty_response();
  CO_TRY_STATUS(co_await make_flat(call, "Versioning"));
  CO_TRY_STATUS(co_await change_state(call, [&](FlatBucket& state) -> Status {
    if (state.is_converting()) return fail(ErrorCode::invalid_argument, "The bucket's conversion has not ended yet.");
    if (state.has_locks() && status != "Enabled")
      return fail(ErrorCode::invalid_argument, "The versioning of a bucket with Object Lock cannot be suspended.");
    state.set_versioning(status == "Enabled" ? FlatBucket::ENABLED : FlatBucket::SUSPENDED);
    return {};
  }));
  co_return empty_response();
}

Task<Response> put_versioning(Call& call) {
  AuditedAct act = call.audit("SET VERSIONING OF BUCKET");
  co_return recorded(act, co_await change_versioning(call));
}

Task<Response> get_lock_configuration(Call& call) {
  CO_TRY_STATUS(check_may_see(call));
  if (!check_has_locks(call.bucket))
    co_return fault(404, "ObjectLockConfigurationNotFoundError", "The bucket has no such configuration.");
  const FlatBucket& state = *call.bucket.flat;
  XmlWriter xml("ObjectLockConfiguration");
  xml.text("ObjectLockEnabled", "Enabled");
  if (state.retention_mode() != 0) {
    xml.open("Rule")
        .open("DefaultRetention")
        .text("Mode", name_of(static_cast<Retention::Mode>(state.retention_mode())));
    if (state.retention_days() != 0) xml.number("Days", state.retention_days());
    if (state.retention_years() != 0) xml.number("Years", state.retention_years());
  }
  co_return xml_response(xml.finish());
}

/// Only the fields of the default retention are set.
Checked<FlatBucket> parse_lock_configuration(const XmlElement& document) {
  constexpr uint64_t years_max = 100, days_max = 365 * years_max;
  if (trim(document.text_of("ObjectLockEnabled")) != "Enabled") return malformed_xml("ObjectLockEnabled is Enabled");
  FlatBucket wanted;
  const XmlElement* rule = document.find("Rule");
  if (rule == nullptr) return wanted;
  const XmlElement* retention = rule->find("DefaultRetention");
  const auto mode = parse_retention_mode(retention != nullptr ? trim(retention->text_of("Mode")) : "");
  if (!mode) return malformed_xml("Mode is GOVERNANCE or COMPLIANCE");
  const bool has_days = retention->find("Days") != nullptr;
  if (has_days == (retention->find("Years") != nullptr)) return malformed_xml("a retention has either Days or Years");
  const uint64_t count = parse_as<uint64_t>(trim(retention->text_of(has_days ? "Days" : "Years"))).value_or(0);
  if (count == 0 || count > (has_days ? days_max : years_max))
    return fault(400, "InvalidRetentionPeriod", fmt::format("A retention lasts from a day to {} years.", years_max));
  wanted.set_retention_mode(static_cast<uint32_t>(*mode));
  wanted.set_retention_days(has_days ? static_cast<uint32_t>(count) : 0);
  wanted.set_retention_years(has_days ? 0 : static_cast<uint32_t>(count));
  return wanted;
}

Task<Response> change_lock_configuration(Call& call) {
  constexpr std::string_view needs_versioning = "Versioning must be 'Enabled' on the bucket to apply Object Lock.";
  CO_TRY_STATUS(call.check_owner());
  CO_TRY(const XmlElement document, co_await receive_document(call, "ObjectLockConfiguration"));
  CO_TRY(const FlatBucket wanted, parse_lock_configuration(document));
  if (!call.bucket.flat) co_return fault(409, "InvalidBucketState", std::string(needs_versioning));
  CO_TRY_STATUS(co_await change_state(call, [&](FlatBucket& state) -> Status {
    if (state.versioning() != FlatBucket::ENABLED) return fail(ErrorCode::invalid_argument, "{}", needs_versioning);
    state.set_has_locks(true);
    state.set_retention_mode(wanted.retention_mode());
    state.set_retention_days(wanted.retention_days());
    state.set_retention_years(wanted.retention_years());
    return {};
  }));
  co_return empty_response();
}

Task<Response> put_lock_configuration(Call& call) {
  AuditedAct act = call.audit("SET OBJECT LOCK OF BUCKET");
  // Any role can create a directory that is a bucket, and nobody could free the disk that its locks take.
  if (!(call.bucket.flat && call.bucket.flat->has_locks()) && !may_create_bucket(call, call.bucket.name))
    co_return recorded(act, Response(access_denied("Turning locks on needs the right to create the bucket.")));
  co_return recorded(act, co_await change_lock_configuration(call));
}

// Of a version.

std::unexpected<Fault> no_lock() {
  return fault(404, "NoSuchObjectLockConfiguration", "The specified object does not have a ObjectLock configuration");
}

Task<Response> get_retention(Call& call) {
  CO_TRY_STATUS(check_has_locks(call.bucket));
  CO_TRY(const OpenObject object, co_await open_named(call));
  const Retention retention = Retention::of(object.attributes);
  if (retention.mode == Retention::Mode::none) co_return no_lock();
  XmlWriter xml("Retention");
  xml.text("Mode", name_of(retention.mode)).text("RetainUntilDate", iso_time(retention.until, true));
  co_return xml_response(xml.finish());
}

Task<Response> get_legal_hold(Call& call) {
  CO_TRY_STATUS(check_has_locks(call.bucket));
  CO_TRY(const OpenObject object, co_await open_named(call));
  const BytesView status = attribute_of(object.attributes, object_attribute::legal_hold);
  if (status.empty()) co_return no_lock();
  co_return xml_response(XmlWriter("LegalHold").text("Status", status).finish());
}

Task<Response> set_lock(Call& call, const std::string& name, Bytes value) {
  CO_TRY(const bool bypasses, wants_bypass(call, call.key()));
  ObjectStep step;
  step.set_bypasses_governance(bypasses);
  to_proto({{name, std::move(value)}}, *step.mutable_describe()->mutable_attributes());
  CO_TRY_STATUS(co_await describe_named(call, std::move(step)));
  co_return empty_response();
}

Task<Response> put_retention(Call& call) {
  CO_TRY_STATUS(call.check_signed_or_policy());
  CO_TRY(const XmlElement document, co_await receive_document(call, "Retention"));
  const std::string mode_text(trim(document.text_of("Mode"))), until(trim(document.text_of("RetainUntilDate")));
  HttpHeaders said{{"x-amz-object-lock-mode", mode_text}, {"x-amz-object-lock-retain-until-date", until}};
  CO_TRY_STATUS(co_await authorize_document(call, "PutObjectRetention", std::move(said)));
  CO_TRY_STATUS(check_has_locks(call.bucket));
  Retention retention;
  if (!document.children.empty()) {
    const auto mode = parse_retention_mode(mode_text);
    if (!mode) co_return malformed_xml("Mode is GOVERNANCE or COMPLIANCE");
    retention.mode = *mode;
    CO_TRY(retention.until, parse_retention_end(until, call.now()));
  }
  co_return co_await set_lock(call, object_attribute::retention, retention.encode());
}

Task<Response> change_legal_hold(Call& call, std::string_view status) {
  // Otherwise whoever may delete a version could lift its hold first.
  CO_TRY_STATUS(call.check_owner());
  CO_TRY_STATUS(check_has_locks(call.bucket));
  if (status != flat::hold_on && status != flat::hold_off) co_return malformed_xml("Status is ON or OFF");
  co_return co_await set_lock(call, object_attribute::legal_hold, Bytes(status));
}

Task<Response> put_legal_hold(Call& call) {
  CO_TRY_STATUS(call.check_signed_or_policy());
  CO_TRY(const XmlElement document, co_await receive_document(call, "LegalHold"));
  const std::string status(trim(document.text_of("Status")));
  CO_TRY_STATUS(co_await authorize_document(call, "PutObjectLegalHold", {{"x-amz-object-lock-legal-hold", status}}));
  AuditedAct act = call.audit(fmt::format("SET LEGAL HOLD OF {:?} IN BUCKET", call.key()));
  co_return recorded(act, co_await change_legal_hold(call, status));
}

}  // namespace

Task<Done> make_flat(Call& call, std::string_view what) {
  if (call.bucket.flat) co_return Done();
  const std::string needs = fmt::format("{} needs a flat bucket", what);
  if (call.bucket.is_declared())
    co_return fault(409, "InvalidBucketState", needs + ", which a declared directory cannot become.");
  const Status made = co_await call.store.flat().create(call.user, call.bucket.path, FlatBucket(), std::nullopt);
  if (!made && made.error().code == ErrorCode::already_exists)
    co_return fault(409, "InvalidBucketState",
                    fmt::format("{}, and this one is a directory that is not empty: `asterism fs bucket {} --convert` "
                                "makes it flat.",
                                needs, call.bucket.name));
  // Another request may have made it flat.
  if (!made && made.error().code != ErrorCode::closed) co_return fail(made.error());
  CO_TRY(call.bucket, co_await call.store.find_bucket(call.bucket.name));
  co_return call.bucket.flat ? Done() : no_such_bucket();
}

Checked<bool> wants_bypass(const Call& call, std::string_view key) {
  if (folded(call.request.header("x-amz-bypass-governance-retention")) != "true") return false;
  // Without the right the request is one like any other, which fails only at a retention.
  const Done allowed = authorize_also(call, {.action = "BypassGovernanceRetention", .key = key}, true);
  if (!allowed && allowed.error().status != 403) return std::unexpected(allowed.error());
  return allowed.has_value();
}

Checked<Names::Attributes> locks_to_store(const Call& call, std::string_view key, const HttpHeaders& headers) {
  const auto header = [&](std::string_view name) {
    const auto found = std::ranges::find(headers, name, &HttpHeaders::value_type::first);
    return found != headers.end() ? std::string_view(found->second) : "";
  };
  const std::string_view mode = header("x-amz-object-lock-mode"), until = header("x-amz-object-lock-retain-until-date"),
                         hold = header("x-amz-object-lock-legal-hold");
  Names::Attributes attributes;
  if (mode.empty() && until.empty() && hold.empty()) return attributes;
  TRY_STATUS(check_has_locks(call.bucket));
  const HttpHeaders* form = is_form_upload(call.request) ? &headers : nullptr;
  if (!mode.empty() || !until.empty()) {
    TRY_STATUS(authorize_also(call, {.action = "PutObjectRetention", .key = key, .described_by = form}, false));
    const auto known = parse_retention_mode(mode);
    if (!known) return invalid_argument("x-amz-object-lock-mode is GOVERNANCE or COMPLIANCE.");
    TRY(const WallTime end, parse_retention_end(until, call.now()));
    attributes[object_attribute::retention] = Retention{.mode = *known, .until = end}.encode();
  }
  if (!hold.empty()) {
    TRY_STATUS(authorize_also(call, {.action = "PutObjectLegalHold", .key = key, .described_by = form}, false));
    if (hold != flat::hold_on && hold != flat::hold_off)
      return invalid_argument("x-amz-object-lock-legal-hold is ON or OFF.");
    attributes[object_attribute::legal_hold] = hold;
  }
  return attributes;
}

void add_locks(HttpHeaders& headers, const Names::Attributes& attributes) {
  if (const Retention retention = Retention::of(attributes); retention.mode != Retention::Mode::none) {
    headers.emplace_back("x-amz-object-lock-mode", name_of(retention.mode));
    headers.emplace_back("x-amz-object-lock-retain-until-date", iso_time(retention.until, true));
  }
  if (const BytesView hold = attribute_of(attributes, object_attribute::legal_hold); !hold.empty())
    headers.emplace_back("x-amz-object-lock-legal-hold", hold);
}

std::span<const Operation> versioning_operations() {
  using enum HttpMethod;
  static constexpr Operation all[] = {{get, "versioning", get_versioning, "GetBucketVersioning"},
                                      {put, "versioning", put_versioning, "PutBucketVersioning"},
                                      {get, "object-lock", get_lock_configuration, "GetBucketObjectLockConfiguration"},
                                      {put, "object-lock", put_lock_configuration, "PutBucketObjectLockConfiguration"}};
  return all;
}

std::span<const Operation> lock_operations() {
  using enum HttpMethod;
  static constexpr Operation all[] = {{get, "retention", get_retention, "GetObjectRetention"},
                                      {put, "retention", put_retention, Operation::asks_itself},
                                      {get, "legal-hold", get_legal_hold, "GetObjectLegalHold"},
                                      {put, "legal-hold", put_legal_hold, Operation::asks_itself}};
  return all;
}

}  // namespace asterism::s3
