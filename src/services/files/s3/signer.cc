#include "services/files/s3/signer.h"

#include <ranges>

#include "engine/base/base64.h"
#include "engine/base/digest.h"
#include "engine/base/parse_as.h"

namespace asterism::s3 {

namespace {

constexpr std::string_view unsigned_payload = "UNSIGNED-PAYLOAD";
constexpr int64_t skew_max_us = AwsSignature::skew_max / 1us;

/// The parameters that version 2 signs, in their order.
constexpr std::string_view signed_parameters =
    "accelerate acl analytics cors defaultObjectAcl delete inventory lifecycle location logging metrics notification "
    "object-lock partNumber policy replication requestPayment response-cache-control response-content-disposition "
    "response-content-encoding response-content-language response-content-type response-expires restore select "
    "select-type storageClass tagging torrent uploadId uploads versionId versioning versions website";

/// `is_right` gets the secret. The answer does not tell whether the role exists.
template <class Check>
Checked<Signer> signer_with_key(const AccessState* access, std::string_view key_id, Check is_right) {
  if (access == nullptr) return Signer{.name = key_id.empty() ? "anonymous" : std::string(key_id)};
  const Role* role = role_of_access_key(*access, key_id);
  const bool fits = is_right(role != nullptr ? AccessKey::of(*role)->secret : "");
  if (role != nullptr && fits) return Signer{.name = role->name};
  return fault(403, "SignatureDoesNotMatch",
               "The request signature we calculated does not match the signature you provided. `asterism fs "
               "access-key` prints the key of a role.");
}

Done check_skew(std::optional<WallTime> time, WallTime now) {
  if (!time) return access_denied("AWS authentication requires a valid Date or x-amz-date header");
  if (time->us >= now.us - skew_max_us && time->us <= now.us + skew_max_us) return {};
  return fault(403, "RequestTimeTooSkewed",
               "The difference between the request time and the current time is too large.");
}

Done check_lifetime(const Request& request, const AwsSignature& signature, WallTime now) {
  const std::optional<WallTime> begin = parse_basic_time(signature.time);
  const std::optional<uint64_t> seconds = parse_as<uint64_t>(request.parameter("X-Amz-Expires"));
  if (!begin || !seconds || *seconds > presigned_seconds_max)
    return access_denied(
        fmt::format("A presigned address needs X-Amz-Date, and X-Amz-Expires of at most {}.", presigned_seconds_max));
  if (begin->us > now.us + skew_max_us) return access_denied("Request is not valid yet");
  if (now.us >= begin->us + static_cast<int64_t>(*seconds) * 1'000'000) return access_denied("Request has expired");
  return {};
}

/// Else the holder of a presigned address could add a header such as x-amz-copy-source.
Done check_coverage(const Request& request, const AwsSignature& signature) {
  if (signature.service != "s3" || !signature.covers("host"))
    return fault(400, "AuthorizationHeaderMalformed", "The signature must be for the service s3, and cover the host.");
  for (const auto& [name, value] : request.headers()) {
    if (!name.starts_with("x-amz-") || name == "x-amz-content-sha256" || signature.covers(name)) continue;
    if (request.http().header(name) != nullptr)
      return access_denied(fmt::format("There were headers present in the request which were not signed: {}", name));
  }
  return {};
}

Checked<Signer> signer_of_version_4(const Request& request, AwsSignature signature, const AccessState* access,
                                    WallTime now) {
  if (signature.is_presigned) TRY_STATUS(check_lifetime(request, signature, now));
  if (access == nullptr) return signer_with_key(access, signature.key_id, [](BytesView) { return true; });
  std::string date;
  if (const auto time = signature.time.empty() ? parse_http_time(request.header("date")) : std::nullopt) {
    date = iso_time(*time, false);
    signature.time = date;
  }
  if (!signature.is_presigned) TRY_STATUS(check_skew(parse_basic_time(signature.time), now));
  TRY_STATUS(check_coverage(request, signature));
  std::string_view payload = request.header("x-amz-content-sha256");
  if (signature.is_presigned && !signature.covers("x-amz-content-sha256")) payload = unsigned_payload;
  if (payload.empty()) return invalid_request("Missing required header for this request: x-amz-content-sha256");
  Bytes key;
  TRY(Signer signer, signer_with_key(access, signature.key_id, [&](BytesView secret) {
        key = signature.signing_key(secret);
        return equal_in_constant_time(signature.compute(request.http(), key, payload), signature.value);
      }));
  if (payload.starts_with("STREAMING-AWS4-"))
    signer.chunks = {.key = std::move(key),
                     .time_and_scope = fmt::format("{}\n{}", signature.time, signature.scope),
                     .previous = std::string(signature.value)};
  return signer;
}

/// `bucket_ends_with_slash`: clients differ in how they sign the path of a bucket.
std::string text_of_version_2(const Request& request, std::string_view time, bool bucket_ends_with_slash) {
  std::string text = fmt::format("{}\n{}\n{}\n{}\n", to_string(request.http().method), request.header("content-md5"),
                                 request.header("content-type"), time);
  for (const auto& [name, value] : request.headers())
    if (name.starts_with("x-amz-")) text += fmt::format("{}:{}\n", name, value);
  text += "/" + request.bucket();
  if (!request.key().empty() || bucket_ends_with_slash) text += "/" + percent_encode(request.key(), "/");
  char separator = '?';
  for (const auto word : std::views::split(signed_parameters, ' ')) {
    const std::string_view name(word);
    if (!request.has(name)) continue;
    text.append(1, std::exchange(separator, '&')).append(name);
    if (!request.parameter(name).empty()) text.append("=").append(request.parameter(name));
  }
  return text;
}

bool fits_version_2(BytesView secret, BytesView text, BytesView signature) {
  return equal_in_constant_time(to_base64(hmac_of(Digest::sha1, secret, text)), signature);
}

Checked<Signer> signer_of_version_2(const Request& request, const AccessState* access, WallTime now) {
  std::string_view key_id = request.parameter("AWSAccessKeyId"), signature = request.parameter("Signature");
  std::string_view time = request.parameter("Expires");
  if (const std::string_view header = request.header("authorization"); !header.empty()) {
    const size_t colon = header.rfind(':');
    if (colon == header.npos)
      return invalid_argument("AWS authorization header is invalid. Expected AWS KEY:SIGNATURE");
    key_id = header.substr(4, colon - 4);
    signature = header.substr(colon + 1);
    const std::string_view own_date = request.header("x-amz-date");
    time = own_date.empty() ? request.header("date") : "";
    if (access != nullptr) TRY_STATUS(check_skew(parse_http_time(own_date.empty() ? time : own_date), now));
  } else if (parse_as<uint64_t>(time).value_or(0) <= static_cast<uint64_t>(now.us / 1'000'000)) {
    return access_denied("Request has expired");
  }
  return signer_with_key(access, key_id, [&](BytesView secret) {
    return fits_version_2(secret, text_of_version_2(request, time, false), signature) ||
           (request.key().empty() && fits_version_2(secret, text_of_version_2(request, time, true), signature));
  });
}

}  // namespace

Checked<Signer> find_signer(const Request& request, const AccessState* access, WallTime now) {
  const std::string_view header = request.header("authorization");
  if (const auto signature = header.empty() ? AwsSignature::in_query(request.http()) : AwsSignature::in(request.http()))
    return signer_of_version_4(request, *signature, access, now);
  if (header.starts_with("AWS ") || (header.empty() && request.has("AWSAccessKeyId")))
    return signer_of_version_2(request, access, now);
  if (header.empty() && !request.has("X-Amz-Signature")) return Signer();
  return fault(400, "AuthorizationHeaderMalformed", "The signature is neither of version 4 nor of version 2.");
}

Checked<Signer> find_form_signer(const std::map<std::string, std::string>& fields, const AccessState* access) {
  const auto field = [&](const char* name) {
    const auto found = fields.find(name);
    return found != fields.end() ? std::string_view(found->second) : "";
  };
  const bool is_version_4 = !field("x-amz-credential").empty();
  const std::string_view value = field(is_version_4 ? "x-amz-signature" : "signature");
  const bool has_key = is_version_4 || !field("awsaccesskeyid").empty();
  if (!has_key && value.empty() && field("policy").empty()) return Signer();
  if (!has_key || value.empty() || field("policy").empty())
    return invalid_argument("A signed form has a policy, a key and a signature.");
  if (!is_version_4)
    return signer_with_key(access, field("awsaccesskeyid"),
                           [&](BytesView secret) { return fits_version_2(secret, field("policy"), value); });
  const std::optional<AwsSignature> signature = AwsSignature::of_credential(field("x-amz-credential"));
  if (!signature) return invalid_argument("The field x-amz-credential is malformed.");
  return signer_with_key(access, signature->key_id, [&](BytesView secret) {
    return equal_in_constant_time(to_hex(hmac_sha256(signature->signing_key(secret), field("policy"))), value);
  });
}

std::string presign(HttpMethod method, const std::string& host, std::string_view path, const AccessKey& key,
                    WallTime now, uint64_t seconds) {
  const std::string time = iso_time(now, false);
  HttpRequest request;
  request.method = method;
  request.headers = {{"Host", host}};
  for (const auto segment : std::views::split(path.substr(1), '/'))
    request.segments.emplace_back(std::string_view(segment));
  request.query = {{"X-Amz-Algorithm", std::string(AwsSignature::algorithm)},
                   {"X-Amz-Credential", fmt::format("{}/{}/us-east-1/s3/aws4_request", key.id, time.substr(0, 8))},
                   {"X-Amz-Date", time},
                   {"X-Amz-Expires", std::to_string(seconds)},
                   {"X-Amz-SignedHeaders", "host"}};
  const AwsSignature signature = AwsSignature::in_query(request).value();
  std::string target = percent_encode(path, "/") + '?';
  for (const auto& [name, value] : request.query) target += fmt::format("{}={}&", name, percent_encode(value));
  return target + "X-Amz-Signature=" + signature.compute(request, signature.signing_key(key.secret), unsigned_payload);
}

}  // namespace asterism::s3
