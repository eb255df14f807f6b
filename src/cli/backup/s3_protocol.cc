#include "cli/backup/s3_protocol.h"

#include <fmt/ranges.h>

#include <ranges>

#include "engine/base/digest.h"
#include "engine/base/utf8.h"
#include "front/http/aws_signature.h"
#include "front/http/xml.h"

namespace asterism {
namespace {

constexpr std::string_view s3_scheme = "s3://";
constexpr size_t s3_message_bytes_max = 300;

std::string s3_query(const S3Request& request) {
  std::vector<std::string> pairs;
  for (const auto& [name, value] : request.query) pairs.push_back(name + "=" + percent_encode(value));
  return fmt::to_string(fmt::join(pairs, "&"));
}

ErrorCode s3_error_code(int status, std::string_view code) {
  if (status == 404) return ErrorCode::not_found;
  if (status == 412) return ErrorCode::already_exists;
  if (status == 401 || status == 403) return ErrorCode::unauthorized;
  const bool is_busy = status == 429 || (status >= 500 && status != 501);
  const bool was_cut = status == 408 || code == "RequestTimeout";
  const bool has_raced = status == 409;  // with another conditional write
  return is_busy || was_cut || has_raced ? ErrorCode::unavailable : ErrorCode::invalid_argument;
}

}  // namespace

Result<S3Location> S3Location::parse(std::string_view url) {
  const auto malformed = [] {
    return fail(ErrorCode::invalid_argument,
                "a bucket is written as s3://BUCKET or s3://BUCKET/PREFIX, with letters, digits and - _ . ~ = / only");
  };
  if (!url.starts_with(s3_scheme)) return malformed();
  std::string path(url.substr(s3_scheme.size()));
  if (!path.ends_with('/')) path += '/';
  if (percent_encode(path, "/=") != path) return malformed();
  // Servers and proxies would shorten such a path, and its signature would no longer fit.
  for (const char* part : {"//", "/./", "/../"})
    if (("/" + path).contains(part)) return malformed();
  const size_t slash = path.find('/');
  return S3Location{.bucket = path.substr(0, slash), .prefix = path.substr(slash + 1)};
}

HttpCall sign_s3_request(S3Request request, const Url& server, const S3Access& access, WallTime now) {
  const std::string time = iso_time(now, false);
  const std::string body_hash = to_hex(sha256(request.body));
  request.headers["host"] = server.host;
  request.headers["x-amz-content-sha256"] = body_hash;
  request.headers["x-amz-date"] = time;
  if (!access.session_token.empty()) request.headers["x-amz-security-token"] = access.session_token;

  HttpRequest as_received;
  as_received.method = request.method;
  for (const auto segment : std::views::split(std::string_view(request.path).substr(1), '/'))
    as_received.segments.emplace_back(std::string_view(segment));
  as_received.query.assign(request.query.begin(), request.query.end());
  as_received.headers.assign(request.headers.begin(), request.headers.end());
  const std::string scope = fmt::format("{}/{}/s3/aws4_request", time.substr(0, time.find('T')), access.region);
  const std::string names = fmt::to_string(fmt::join(request.headers | std::views::keys, ";"));
  const AwsSignature signature{.scope = scope, .service = "s3", .time = time, .signed_headers = names};
  const std::string value = signature.compute(as_received, signature.signing_key(access.secret_key), body_hash);

  HttpCall call{.to = server.address, .host = server.host, .method = request.method, .body = Bytes(request.body)};
  call.target = percent_encode(request.path, "/");
  if (!request.query.empty()) call.target += "?" + s3_query(request);
  request.headers.erase("host");
  call.headers.assign(request.headers.begin(), request.headers.end());
  call.headers.emplace_back("Authorization",
                            fmt::format("{} Credential={}/{},SignedHeaders={},Signature={}", AwsSignature::algorithm,
                                        access.access_key, scope, names, value));
  return call;
}

Result<S3Page> S3Page::parse(BytesView xml) {
  // A listing that is taken for whole and is not would have the chunks of the missing manifests deleted.
  const XmlElement listing = XmlElement::parse(xml, "ListBucketResult").value_or(XmlElement());
  const std::string_view is_truncated = listing.text_of("IsTruncated");
  if (is_truncated != "true" && is_truncated != "false")
    return fail(ErrorCode::corrupt, "the server's answer is no listing of S3");
  S3Page page;
  for (const XmlElement& object : listing.all("Contents")) page.keys.emplace_back(object.text_of("Key"));
  if (is_truncated == "false") return page;
  page.next = listing.text_of("NextContinuationToken");
  if (page.next.empty()) return fail(ErrorCode::corrupt, "the server's listing does not say where it goes on");
  return page;
}

Error s3_refusal(const HttpResponse& response) {
  // Other elements may repeat the request with its session token.
  const XmlElement error = XmlElement::parse(response.body, "Error").value_or(XmlElement());
  const std::string_view code = error.text_of("Code");
  const std::string said =
      code.empty() ? std::string(http_reason(response.status)) : fmt::format("{}: {}", code, error.text_of("Message"));
  return {s3_error_code(response.status, code),
          fmt::format("the server answered {} {}", response.status, cut_utf8(said, s3_message_bytes_max))};
}

}  // namespace asterism
