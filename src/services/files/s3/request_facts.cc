#include "services/files/s3/request_facts.h"

#include "engine/base/ascii.h"
#include "engine/base/parse_as.h"

namespace asterism::s3 {

using policy::Values;

namespace {

using KeySource = policy::ConditionKey::Source;

Values absent_value() { return std::vector<std::string>(); }

/// Operations ignore a header that is empty.
Values value_unless_empty(std::string_view value) {
  return value.empty() ? absent_value() : one_value(std::string(value));
}

/// PutObject or CopyObject.
bool puts_whole_object(const Request& request) {
  const auto has = [&](std::string_view parameter) { return request.has(parameter); };
  constexpr std::string_view of_other_operations[] = {"acl", "legal-hold", "retention", "tagging", "uploadId"};
  return request.http().method == HttpMethod::put && !request.key().empty() &&
         std::ranges::none_of(of_other_operations, has);
}

bool completes_upload(const Request& request) {
  return continues_upload(request) && request.http().method == HttpMethod::post;
}

bool copies_whole_object(const Request& request) {
  return puts_whole_object(request) && request.find_header("x-amz-copy-source") != nullptr;
}

/// The value of a header that describes the object to be stored. Empty if the operation does not use that header.
std::string_view describing_header(const Request& request, const Act& act, std::string_view name) {
  if (act.described_by != nullptr) {
    const std::string* value = find_pair(*act.described_by, name);
    return value != nullptr ? std::string_view(*value) : "";
  }
  const bool begins_upload = request.http().method == HttpMethod::post && request.has("uploads");
  if (!begins_upload && !puts_whole_object(request)) return {};
  // A copy keeps the tags and the metadata of its source unless it is told to replace them.
  const auto is_kept = [&](std::string_view directive) {
    return copies_whole_object(request) && request.header(directive) != "REPLACE";
  };
  if (name == "x-amz-tagging" && is_kept("x-amz-tagging-directive")) return {};
  if (name == "x-amz-website-redirect-location" && is_kept("x-amz-metadata-directive")) return {};
  return request.header(name);
}

Values fact_of_listing(const Request& request, const Act& act, std::string_view name) {
  if (act.prefix) return name == "prefix" ? one_value(std::string(*act.prefix)) : absent_value();
  // HeadBucket needs s3:ListBucket too, and lists nothing.
  if (request.http().method != HttpMethod::get || !act.action.starts_with("ListBucket")) return absent_value();
  if (name != "max-keys") return value_if(request.http().parameter(name));
  const std::optional<uint64_t> number = parse_as<uint64_t>(request.parameter(name));
  return number && !request.has("uploads") ? one_value(std::to_string(*number)) : absent_value();
}

Values fact_of_request_tags(const Request& request, const Act& act, std::string_view key) {
  const Checked<Pairs> tags = parse_tags(describing_header(request, act, "x-amz-tagging"));
  if (!tags) return std::nullopt;
  if (key.starts_with(policy::request_tag_prefix))
    return value_if(find_pair(*tags, key.substr(policy::request_tag_prefix.size())));
  std::vector<std::string> names;
  for (const auto& [name, value] : *tags) names.push_back(name);
  return names;
}

Values fact_of_acl(const Request& request, const Act& act, std::string_view name) {
  const bool creates_bucket = request.key().empty() && (act.action == "CreateBucket" || act.action == "PutBucketAcl");
  const bool sets_acl = request.http().method == HttpMethod::put && request.has("acl");
  if (!creates_bucket && !sets_acl) return value_unless_empty(describing_header(request, act, name));
  // An ACL in a document has no canned name, and must not get past a Deny of the canned ACL that it equals.
  if (sets_acl && name == "x-amz-acl" && request.header(name).empty()) return std::nullopt;
  return value_unless_empty(request.header(name));
}

Values fact_of_copy(const Request& request, std::string_view name) {
  const bool is_whole = copies_whole_object(request);
  if (name == "x-amz-metadata-directive") return is_whole ? value_unless_empty(request.header(name)) : absent_value();
  const bool is_part = continues_upload(request) && request.http().method == HttpMethod::put;
  if ((!is_whole && !is_part) || request.find_header(name) == nullptr) return absent_value();
  const Checked<CopiedObject> source = CopiedObject::parse(request.header(name));
  if (!source) return std::nullopt;
  const std::string version = source->version ? "?versionId=" + version_text(*source->version) : "";
  return one_value(fmt::format("{}/{}{}", source->bucket, source->key, version));
}

Values fact_of_precondition(const Request& request, const Act& act, std::string_view name) {
  if (act.etag) return name == "if-match" ? one_value(std::string(*act.etag)) : absent_value();
  const bool deletes = request.http().method == HttpMethod::delete_ && act.action == "DeleteObject";
  if (!deletes && !puts_whole_object(request) && !completes_upload(request)) return absent_value();
  const std::vector<std::string_view> etags = list_items(request.header(name));
  if (name == "if-match") return etags.empty() ? absent_value() : one_value(std::string(request.header(name)));
  // Only "*" keeps an object from being overwritten, and AWS accepts no other value.
  return std::ranges::count(etags, "*") > 0 ? one_value("*") : absent_value();
}

}  // namespace

Values one_value(std::string value) { return std::vector{std::move(value)}; }

Values value_if(const std::string* value) { return value != nullptr ? one_value(*value) : absent_value(); }

bool is_form_upload(const Request& request) {
  return request.http().method == HttpMethod::post && request.key().empty() && !request.has("delete");
}

bool continues_upload(const Request& request) {
  const HttpMethod method = request.http().method;
  return (method == HttpMethod::put || method == HttpMethod::post) && request.has("uploadId");
}

Values request_fact(const Request& request, const Act& act, std::string_view key) {
  const policy::ConditionKey* definition = policy::find_condition_key(key);
  if (definition == nullptr) return std::nullopt;
  const std::string_view name = key.substr(key.find(':') + 1);
  switch (definition->source) {
    case KeySource::listing:
      return fact_of_listing(request, act, name);
    case KeySource::version:
      return act.version ? one_value(version_text(*act.version)) : absent_value();
    case KeySource::request_tags:
      return act.lacks_upload ? std::nullopt : fact_of_request_tags(request, act, key);
    case KeySource::acl:
      return act.lacks_upload ? std::nullopt : fact_of_acl(request, act, name);
    case KeySource::new_object: {
      const std::string header = fmt::format("{}{}", name.starts_with("x-amz-") ? "" : "x-amz-", name);
      return act.lacks_upload ? std::nullopt : value_unless_empty(describing_header(request, act, header));
    }
    case KeySource::copy:
      return fact_of_copy(request, name);
    case KeySource::precondition:
      return fact_of_precondition(request, act, name);
    case KeySource::creation:
      return one_value(puts_whole_object(request) || completes_upload(request) || is_form_upload(request) ? "true"
                                                                                                          : "false");
    case KeySource::context:
    case KeySource::existing_tags:
      break;
  }
  return std::nullopt;
}

HttpHeaders headers_for_policies(const HttpHeaders& headers) {
  constexpr std::string_view amz = "x-amz-";
  HttpHeaders kept;
  for (const auto& [name, value] : headers) {
    const bool is_lock = name.starts_with("x-amz-object-lock-");
    const policy::ConditionKey* key = policy::find_condition_key("s3:" + name.substr(is_lock ? amz.size() : 0));
    // A value that is cut here is still too long for a condition to know it.
    if (key != nullptr && (key->source == KeySource::acl || key->source == KeySource::new_object))
      kept.emplace_back(name, value.substr(0, policy::Condition::value_bytes_max + 1));
  }
  return kept;
}

}  // namespace asterism::s3
