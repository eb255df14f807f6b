#include "front/http/aws_signature.h"

#include <fmt/ranges.h>

#include "engine/base/ascii.h"
#include "engine/base/base64.h"
#include "engine/base/calendar.h"
#include "engine/base/contains.h"
#include "engine/base/digest.h"
#include "engine/base/split.h"
#include "front/access/chosen_secret.h"

namespace asterism {

namespace {

BytesView exact_text_member(const std::string* value) { return value != nullptr ? BytesView(*value) : ""; }

std::string canonical_query(const HttpRequest& request, const AwsSignature& signature) {
  std::vector<std::pair<std::string, std::string>> query;
  for (const auto& [name, value] : request.query)
    if (!signature.is_presigned || name != "X-Amz-Signature")
      query.emplace_back(percent_encode(name), percent_encode(value));
  std::ranges::sort(query);
  std::string text;
  for (const auto& [name, value] : query) text += fmt::format("{}{}={}", text.empty() ? "" : "&", name, value);
  return text;
}

std::string canonical_request(const HttpRequest& request, const AwsSignature& signature, BytesView payload_hash) {
  std::string text = fmt::format("{}\n", to_string(request.method));
  // All services but S3 encode the path twice.
  for (const std::string& segment : request.segments)
    text += "/" + (signature.service == "s3" ? percent_encode(segment) : percent_encode(percent_encode(segment)));
  if (request.segments.empty()) text += '/';
  text += fmt::format("\n{}\n", canonical_query(request, signature));
  std::map<std::string, std::vector<std::string>, std::less<>> headers;
  for (const auto& [name, value] : request.headers) {
    std::vector<BytesView> words = split_text<BytesView>(value, " ");
    std::erase(words, "");
    headers[folded(name)].push_back(fmt::to_string(fmt::join(words, " ")));
  }
  // A name that is given twice would make the text grow with the square of the head.
  for (const BytesView name : split_text<BytesView>(signature.signed_headers, ";"))
    if (const auto header = headers.extract(std::string(name)))
      text += fmt::format("{}:{}\n", name, fmt::join(header.mapped(), ","));
  return fmt::format("{}\n{}\n{}", text, signature.signed_headers, payload_hash);
}

}  // namespace

std::optional<AccessKey> AccessKey::of(const Role& role) {
  constexpr size_t secret_bytes = 30;
  if (!role.password) return std::nullopt;
  if (auto chosen = chosen_secret_of(role))
    return AccessKey{.id = percent_encode(role.name), .secret = std::move(*chosen)};
  const Bytes secret = hmac_sha256(role.password->server_key, "access key of " + role.name);
  return AccessKey{.id = percent_encode(role.name), .secret = to_base64(secret.substr(0, secret_bytes))};
}

const Role* role_of_access_key(const AccessState& access, BytesView key_id) {
  const Role* role = access.role(percent_decode(key_id, false).value_or(""));
  return role != nullptr && role->login && role->password ? role : nullptr;
}

std::optional<AwsSignature> AwsSignature::of_credential(BytesView credential) {
  const std::vector<BytesView> parts = split_text<BytesView>(credential, "/");
  if (parts.size() != 5) return std::nullopt;
  return AwsSignature{
      .key_id = parts[0], .scope = credential.substr(parts[0].size() + 1), .region = parts[2], .service = parts[3]};
}

std::optional<AwsSignature> AwsSignature::in(const HttpRequest& request) {
  const BytesView header = exact_text_member(request.header("Authorization"));
  if (!header.starts_with(algorithm)) return std::nullopt;
  const auto named = [&](BytesView name) -> BytesView {
    const size_t at = header.find(name);
    if (at == BytesView::npos) return "";
    const BytesView rest = header.substr(at + name.size());
    return rest.substr(0, rest.find_first_of(", "));
  };
  std::optional<AwsSignature> signature = of_credential(named("Credential="));
  if (!signature) return std::nullopt;
  signature->time = exact_text_member(request.header("X-Amz-Date"));
  signature->signed_headers = named("SignedHeaders=");
  signature->value = named("Signature=");
  return signature;
}

std::optional<AwsSignature> AwsSignature::in_query(const HttpRequest& request) {
  if (exact_text_member(request.parameter("X-Amz-Algorithm")) != algorithm) return std::nullopt;
  std::optional<AwsSignature> signature = of_credential(exact_text_member(request.parameter("X-Amz-Credential")));
  if (!signature) return std::nullopt;
  signature->time = exact_text_member(request.parameter("X-Amz-Date"));
  signature->signed_headers = exact_text_member(request.parameter("X-Amz-SignedHeaders"));
  signature->value = exact_text_member(request.parameter("X-Amz-Signature"));
  signature->is_presigned = true;
  return signature;
}

bool AwsSignature::covers(BytesView header) const {
  return contains(split_text<BytesView>(signed_headers, ";"), header);
}

Bytes AwsSignature::signing_key(BytesView secret) const {
  Bytes key = Bytes("AWS4").append(secret);
  for (const BytesView part : split_text<BytesView>(scope, "/")) key = hmac_sha256(key, part);
  return key;
}

std::string AwsSignature::compute(const HttpRequest& request, BytesView key, BytesView payload_hash) const {
  const std::string hash = to_hex(sha256(canonical_request(request, *this, payload_hash)));
  return to_hex(hmac_sha256(key, fmt::format("{}\n{}\n{}\n{}", algorithm, time, scope, hash)));
}

std::string AwsSignature::compute(const HttpRequest& request, BytesView secret) const {
  return compute(request, signing_key(secret), to_hex(sha256(request.body)));
}

std::string iso_time(WallTime time, bool is_extended) {
  return is_extended ? print_timestamp(time.us / 1000) : format_utc("%E4Y%m%dT%H%M%SZ", time);
}

}  // namespace asterism
