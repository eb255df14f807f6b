#include "services/files/s3/bucket_rules.h"

#include <fmt/ranges.h>

#include <set>

#include "engine/base/ascii.h"
#include "engine/base/calendar.h"
#include "engine/base/parse_as.h"
#include "services/files/policy/pattern.h"

namespace asterism::s3 {

namespace {

std::string joined_texts(const XmlElement& rule, std::string_view name) {
  std::vector<std::string_view> texts;
  for (const XmlElement& each : rule.all(name)) texts.push_back(each.text);
  return fmt::to_string(fmt::join(texts, ", "));
}

/// The first child of that name whose pattern fits, or null.
const XmlElement* find_pattern(const XmlElement& rule, std::string_view name, std::string_view text) {
  for (const XmlElement& each : rule.all(name))
    if (policy::matches_pattern(folded(each.text), folded(text))) return &each;
  return nullptr;
}

Checked<Duration> parse_days(std::string_view text) {
  constexpr uint64_t days_max = 36'500;
  const uint64_t days = parse_as<uint64_t>(trim(text)).value_or(0);
  if (days == 0 || days > days_max) return invalid_argument(fmt::format("A number of days is 1 to {}.", days_max));
  return std::chrono::days(days);
}

Done read_expiration(const XmlElement& expiration, LifecycleRule& rule) {
  rule.removes_sole_markers = trim(expiration.text_of("ExpiredObjectDeleteMarker")) == "true";
  rule.removes_all_versions = trim(expiration.text_of("ExpiredObjectAllVersions")) == "true";
  if (expiration.find("Days") != nullptr) {
    TRY(rule.age, parse_days(expiration.text_of("Days")));
  } else if (expiration.find("Date") != nullptr) {
    const std::optional<int64_t> ms = parse_timestamp(trim(expiration.text_of("Date")));
    if (!ms || *ms % day_ms != 0) return invalid_argument("'Date' must be at midnight GMT");
    rule.date = WallTime{*ms * 1000};
  }
  return {};
}

Done read_noncurrent_expiration(const XmlElement& expiration, LifecycleRule& rule) {
  constexpr uint64_t kept_max = 100;
  TRY(const Duration age, parse_days(expiration.text_of("NoncurrentDays")));
  if (expiration.find("NewerNoncurrentVersions") != nullptr) {
    rule.noncurrent_kept = parse_as<uint64_t>(trim(expiration.text_of("NewerNoncurrentVersions"))).value_or(UINT64_MAX);
    if (rule.noncurrent_kept > kept_max)
      return invalid_argument(fmt::format("NewerNoncurrentVersions is at most {}.", kept_max));
  }
  rule.noncurrent_age = age;
  return {};
}

Done read_size_limit(const XmlElement& limit, LifecycleRule& rule) {
  const bool is_lower = limit.name == "ObjectSizeGreaterThan";
  const std::optional<uint64_t> bytes = parse_as<uint64_t>(trim(limit.text));
  if (!bytes || *bytes == (is_lower ? UINT64_MAX : 0))
    return invalid_argument(limit.name + " is no size of an object.");
  (is_lower ? rule.bytes_min : rule.bytes_max) = is_lower ? *bytes + 1 : *bytes - 1;
  return {};
}

Done read_rule_part(const XmlElement& part, LifecycleRule& rule) {
  if (part.name == "ID" || part.name == "Status") return {};
  if (part.name == "ObjectSizeGreaterThan" || part.name == "ObjectSizeLessThan") return read_size_limit(part, rule);
  if (part.name == "Expiration") return read_expiration(part, rule);
  if (part.name == "Prefix") {
    rule.prefix = part.text;
  } else if (part.name == "Tag") {
    if (part.text_of("Key").empty()) return malformed_xml("a Tag needs a Key");
    rule.tags.emplace_back(part.text_of("Key"), part.text_of("Value"));
  } else if (part.name == "NoncurrentVersionExpiration") {
    // Earlier releases stored it unread. A malformed one removes nothing.
    (void)read_noncurrent_expiration(part, rule);
  } else if (part.name == "Filter" || part.name == "And") {
    for (const XmlElement& inner : part.children) TRY_STATUS(read_rule_part(inner, rule));
  } else if (part.name == "AbortIncompleteMultipartUpload") {
    TRY(rule.upload_age, parse_days(part.text_of("DaysAfterInitiation")));
  } else {
    return not_implemented(fmt::format("{} in a lifecycle rule", part.name));
  }
  return {};
}

}  // namespace

Checked<CorsRules> CorsRules::parse(BytesView document) {
  constexpr size_t pattern_bytes_max = 255;
  constexpr std::string_view methods[] = {"GET", "HEAD", "PUT", "POST", "DELETE"};
  CorsRules cors;
  TRY(cors.rules_, parse_document(document, root));
  if (cors.rules_.find("CORSRule") == nullptr) return malformed_xml("CORSRule is missing");
  for (const XmlElement& rule : cors.rules_.all("CORSRule")) {
    if (rule.find("AllowedMethod") == nullptr || rule.find("AllowedOrigin") == nullptr)
      return malformed_xml("a rule needs AllowedMethod and AllowedOrigin");
    for (const XmlElement& part : rule.children) {
      if (part.name == "AllowedMethod" && std::ranges::count(methods, part.text) == 0)
        return invalid_request("Found unsupported HTTP method in CORS config: " + part.text);
      if (std::ranges::count(part.text, '*') > 1 || part.text.size() > pattern_bytes_max)
        return invalid_request(fmt::format("{} has at most one wildcard and {} bytes.", part.name, pattern_bytes_max));
    }
  }
  return cors;
}

std::optional<HttpHeaders> CorsRules::allow(std::string_view origin, std::string_view method,
                                            std::string_view headers) const {
  constexpr size_t asked_bytes_max = 2048;  // bounds the work of the patterns
  if (origin.size() + headers.size() > asked_bytes_max) return std::nullopt;
  const std::vector<std::string_view> asked = list_items(headers);
  for (const XmlElement& rule : rules_.all("CORSRule")) {
    const XmlElement* allowed = find_pattern(rule, "AllowedOrigin", origin);
    if (allowed == nullptr || find_pattern(rule, "AllowedMethod", method) == nullptr) continue;
    if (!std::ranges::all_of(asked, [&](auto name) { return find_pattern(rule, "AllowedHeader", name) != nullptr; }))
      continue;
    const bool is_any = allowed->text == "*";
    HttpHeaders answer{{"Access-Control-Allow-Origin", is_any ? "*" : std::string(origin)},
                       {"Access-Control-Allow-Methods", joined_texts(rule, "AllowedMethod")},
                       {"Access-Control-Allow-Credentials", is_any ? "" : "true"},
                       {"Access-Control-Allow-Headers", std::string(headers)},
                       {"Access-Control-Expose-Headers", joined_texts(rule, "ExposeHeader")},
                       {"Access-Control-Max-Age", std::string(rule.text_of("MaxAgeSeconds"))}};
    std::erase_if(answer, [](const auto& header) { return header.second.empty(); });
    return answer;
  }
  return std::nullopt;
}

Checked<std::vector<LifecycleRule>> LifecycleRule::parse(BytesView document) {
  TRY(const XmlElement configuration, parse_document(document, root));
  if (configuration.find("Rule") == nullptr) return malformed_xml("Rule is missing");
  std::vector<LifecycleRule> rules;
  for (const XmlElement& element : configuration.all("Rule")) {
    LifecycleRule rule;
    for (const XmlElement& part : element.children) TRY_STATUS(read_rule_part(part, rule));
    const std::string_view status = element.text_of("Status");
    if (status != "Enabled" && status != "Disabled") return malformed_xml("Status is Enabled or Disabled");
    rule.removes_all_versions &= document.contains(all_versions_mark);
    if (status == "Enabled") rules.push_back(std::move(rule));
  }
  return rules;
}

Done LifecycleRule::check(BytesView document) {
  constexpr size_t id_bytes_max = 255;
  TRY_STATUS(parse(document));
  TRY(const XmlElement configuration, parse_document(document, root));
  std::set<std::string_view> ids;
  for (const XmlElement& element : configuration.all("Rule")) {
    const std::string_view id = element.text_of("ID");
    if (id.size() > id_bytes_max || (!id.empty() && !ids.insert(id).second))
      return invalid_argument(fmt::format("The ID of a rule is unique, and has at most {} bytes.", id_bytes_max));
    LifecycleRule rule;
    for (const XmlElement& part : element.children) TRY_STATUS(read_rule_part(part, rule));
    for (const XmlElement& part : element.all("NoncurrentVersionExpiration"))
      TRY_STATUS(read_noncurrent_expiration(part, rule));
    const bool filters_objects = !rule.tags.empty() || !rule.has_size(0) || !rule.has_size(UINT64_MAX);
    if (filters_objects && (rule.upload_age || rule.removes_sole_markers))
      return invalid_request("Uploads and delete markers have neither tags nor sizes that a rule could filter by.");
    if (rule.removes_all_versions && !rule.age && !rule.date)
      return invalid_request("ExpiredObjectAllVersions needs Days or Date.");
    if (rule.removes_all_versions && !rule.tags.empty()) return not_implemented("ExpiredObjectAllVersions with tags");
  }
  return {};
}

bool LifecycleRule::needs_all_versions_mark(BytesView document) {
  if (document.contains(all_versions_mark)) return false;
  const auto rules = parse(Bytes(document).append(all_versions_mark));
  return rules && std::ranges::any_of(*rules, &LifecycleRule::removes_all_versions);
}

bool LifecycleRule::has_tags(const Pairs& of_object) const {
  return std::ranges::all_of(tags, [&](const auto& tag) { return std::ranges::count(of_object, tag) > 0; });
}

WallTime aged_before(WallTime now, Duration age) { return {now.us - now.us % (24h / 1us) - age / 1us}; }

std::optional<WallTime> LifecycleRule::expired_before(WallTime now) const {
  if (age) return aged_before(now, *age);
  return date && *date <= now ? std::optional(now) : std::nullopt;
}

bool VersionExpiry::is_expired(const Version& version) {
  const WallTime replaced_at = std::exchange(replaced_at_, version.modified);
  const auto is_older = [this](WallTime time, std::optional<Duration> age) {
    return age && time < aged_before(now_, *age);
  };
  if (version.is_latest) {
    const std::optional<WallTime> before = rule_.removes_all_versions ? rule_.expired_before(now_) : std::nullopt;
    removes_key_ = before && !version.is_marker && rule_.has_size(version.bytes) && version.modified < *before;
  }
  if (removes_key_) return true;
  if (!version.is_latest) {
    const bool is_kept = newer_noncurrent_++ < rule_.noncurrent_kept;
    return !is_kept && rule_.has_size(version.bytes) && is_older(replaced_at, rule_.noncurrent_age);
  }
  newer_noncurrent_ = 0;
  return version.is_marker && version.may_be_sole &&
         (rule_.removes_sole_markers || is_older(version.modified, rule_.age));
}

}  // namespace asterism::s3
