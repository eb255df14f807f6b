#include "services/files/s3/form.h"

#include <boost/json.hpp>
#include <set>

#include "engine/base/ascii.h"
#include "engine/base/base64.h"
#include "engine/base/calendar.h"
#include "engine/base/parse_as.h"

namespace asterism::s3 {

namespace json = boost::json;

namespace {

std::unexpected<Fault> malformed_form(std::string_view why) {
  return fault(400, "MalformedPOSTRequest", fmt::format("The body is not well-formed multipart/form-data: {}.", why));
}

std::unexpected<Fault> invalid_form_policy(std::string_view why) {
  return fault(400, "InvalidPolicyDocument", fmt::format("Invalid Policy: {}.", why));
}

/// Of `; name="value"` in a header, with or without the quotes.
std::string_view header_parameter(std::string_view header, std::string_view name) {
  const std::string lower = folded(header), wanted = fmt::format("{}=", name);
  size_t at = lower.find(wanted);
  while (at != lower.npos && (at == 0 || (lower[at - 1] != ' ' && lower[at - 1] != ';')))
    at = lower.find(wanted, at + 1);
  if (at == lower.npos) return {};
  const std::string_view value = header.substr(at + wanted.size());
  if (!value.starts_with('"')) return value.substr(0, value.find_first_of("; \r"));
  return value.substr(1, value.find('"', 1) - 1);
}

class PolicyConditions {
 public:
  explicit PolicyConditions(const FormFields& fields) : fields_(fields) {}

  Done test(const json::value& condition) {
    if (condition.is_object() && !condition.get_object().empty()) {
      for (const auto& member : condition.get_object()) TRY_STATUS(compare(member.key(), member.value(), true));
      return {};
    }
    const json::array* words = condition.if_array();
    if (words == nullptr || words->size() != 3 || !words->front().is_string())
      return invalid_form_policy("a condition is an object, or an array of three");
    const std::string operation = folded(words->front().get_string());
    if (operation == "content-length-range") {
      TRY(sizes.bytes_min, size_of_condition((*words)[1]));
      TRY(sizes.bytes_max, size_of_condition((*words)[2]));
      return {};
    }
    const json::string* name = (*words)[1].if_string();
    if (name == nullptr || !name->starts_with('$') || (operation != "eq" && operation != "starts-with"))
      return invalid_form_policy("a condition is unknown");
    return compare(name->subview(1), (*words)[2], operation == "eq");
  }

  SizeRange sizes;
  std::set<std::string> tested;  // names of fields

 private:
  static Checked<uint64_t> size_of_condition(const json::value& value) {
    const auto size = parse_as<uint64_t>(value.is_string() ? std::string(value.get_string()) : json::serialize(value));
    if (!size) return invalid_form_policy("a size is no number");
    return *size;
  }

  Done compare(std::string_view name, const json::value& wanted, bool is_exact) {
    if (!wanted.is_string()) return invalid_form_policy("the value of a condition is no string");
    const auto found = fields_.find(*tested.insert(folded(name)).first);
    const std::string_view value = found != fields_.end() ? std::string_view(found->second) : "";
    const std::string_view text = wanted.get_string();
    if (is_exact ? value == text : value.starts_with(text)) return {};
    return access_denied(fmt::format("Invalid according to Policy: Policy Condition failed for {}", name));
  }

  const FormFields& fields_;
};

}  // namespace

Checked<FormDecoder> FormDecoder::of_content_type(std::string_view type) {
  constexpr size_t boundary_bytes_max = 200;
  const std::string_view boundary = header_parameter(type, "boundary");
  if (!folded(type).starts_with("multipart/form-data") || boundary.empty() || boundary.size() > boundary_bytes_max)
    return fault(412, "PreconditionFailed", "Bucket POST must be of the enclosure-type multipart/form-data");
  FormDecoder decoder;
  decoder.delimiter_ = fmt::format("\r\n--{}", boundary);
  return decoder;
}

Done FormDecoder::decode(Bytes& bytes) {
  if (place_ != Place::behind) pending_ += bytes;
  bytes.clear();
  if (place_ == Place::fields) TRY_STATUS(read_fields());
  if (place_ != Place::file) return {};
  const size_t end = pending_.find(delimiter_);
  if (end != Bytes::npos) place_ = Place::behind;
  // The last bytes may be the beginning of the delimiter.
  const size_t certain = end != Bytes::npos ? end : pending_.size() - std::min(pending_.size(), delimiter_.size() - 1);
  bytes = std::exchange(pending_, pending_.substr(certain));
  bytes.resize(certain);
  return {};
}

Done FormDecoder::read_fields() {
  constexpr std::string_view head_end = "\r\n\r\n";
  while (true) {
    const BytesView allowed = BytesView(pending_).substr(0, fields_bytes_max - field_bytes_);
    const size_t begin = allowed.find(delimiter_);
    const size_t head_ends_at = begin == allowed.npos ? begin : allowed.find(head_end, begin);
    if (head_ends_at == allowed.npos) break;
    const BytesView head = allowed.substr(begin, head_ends_at - begin);
    const size_t value_begin = head_ends_at + head_end.size();
    std::string name = folded(header_parameter(head, "name"));
    if (name == "file") {
      file_name_ = header_parameter(head, "filename");
      pending_.erase(0, value_begin);
      place_ = Place::file;
      return {};
    }
    const size_t end = allowed.find(delimiter_, value_begin);
    if (end == allowed.npos) break;
    if (!fields_.emplace(std::move(name), allowed.substr(value_begin, end - value_begin)).second)
      return malformed_form("a field is given twice");
    pending_.erase(0, end);
    field_bytes_ += end;
  }
  if (field_bytes_ + pending_.size() < fields_bytes_max) return {};
  return fault(400, "MaxPostPreDataLengthExceeded",
               fmt::format("The fields before the file have more than {} bytes.", fields_bytes_max));
}

Done FormDecoder::finish() const {
  if (place_ == Place::fields) return invalid_argument("POST requires exactly one file upload per request.");
  return place_ == Place::behind ? Done() : malformed_form("it ends within the file");
}

Checked<SizeRange> check_form_policy(const FormFields& fields, WallTime now) {
  const auto encoded = fields.find("policy");
  if (encoded == fields.end()) return SizeRange();
  Bytes text;
  if (!from_base64(encoded->second, text, FormDecoder::fields_bytes_max)) return invalid_form_policy("it is no base64");
  json::error_code error;
  const json::value policy = json::parse(text, error, {}, {.allow_trailing_commas = true});
  if (error || !policy.is_object()) return invalid_form_policy("it is no JSON object");
  const json::value* expiration = policy.get_object().if_contains("expiration");
  const json::value* conditions = policy.get_object().if_contains("conditions");
  if (expiration == nullptr || !expiration->is_string() || conditions == nullptr || !conditions->is_array())
    return invalid_form_policy("it needs an expiration and conditions");
  const std::string_view until = expiration->get_string();
  const std::optional<int64_t> until_ms = until.contains('T') ? parse_timestamp(until) : std::nullopt;
  if (!until_ms) return invalid_form_policy("its expiration is no time of ISO 8601");
  if (*until_ms <= now.us / 1000) return access_denied("Invalid according to Policy: Policy expired.");

  PolicyConditions tests(fields);
  for (const json::value& condition : conditions->get_array()) TRY_STATUS(tests.test(condition));
  constexpr std::string_view free[] = {"awsaccesskeyid", "policy", "signature", "x-amz-signature"};
  for (const auto& [name, value] : fields)
    if (!tests.tested.contains(name) && !name.starts_with("x-ignore-") && std::ranges::count(free, name) == 0)
      return access_denied("Invalid according to Policy: Extra input fields: " + name);
  return tests.sizes;
}

}  // namespace asterism::s3
