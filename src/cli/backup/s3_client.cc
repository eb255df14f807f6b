#include "cli/backup/s3_client.h"

#include "engine/base/base64.h"
#include "engine/base/digest.h"
#include "engine/base/retry.h"
#include "engine/runtime/real/named_network.h"
#include "engine/runtime/real/tls.h"
#include "front/command/node_tls.h"
#include "front/command/run_task.h"

namespace asterism {
namespace {

constexpr uint64_t s3_refusal_bytes_max = 64 << 10, s3_page_bytes_max = 8 << 20;
constexpr Duration s3_first_pause = 200ms, s3_longest_pause = 4s;

/// Of one attempt that moves at most so many bytes.
Duration s3_attempt_limit(uint64_t bytes) {
  constexpr Duration least = 20s, most = 5min, for_each_mib = 1s;
  return std::min(most, least + for_each_mib * static_cast<int64_t>(bytes >> 20));
}

std::string etag_of(const HttpResponse& response) {
  const std::string* etag = response.header("ETag");
  return etag != nullptr ? *etag : "";
}

/// A bucket with Object Lock takes no object without a checksum, and every server of S3 knows this one.
S3Request put_request(std::string path, BytesView bytes) {
  return {.method = HttpMethod::put,
          .path = std::move(path),
          .headers = {{"content-md5", to_base64(md5(bytes))}},
          .body = bytes};
}

}  // namespace

Result<std::unique_ptr<S3Client>> S3Client::open(const std::string& url, const S3Access& access) {
  std::unique_ptr<S3Client> client(new S3Client());
  client->url_ = url;
  client->access_ = access;
  TRY(client->location_, S3Location::parse(url));
  const Result<Url> server = parse_url(access.endpoint);
  if (!server || server->target != "/")
    return fail(ErrorCode::invalid_argument, "the endpoint of S3 is written as https://HOST or http://HOST:PORT");
  client->server_ = *server;
  if (server->tls) {
    TlsOptions options;
    options.authorities = access.authority;
    options.system_authorities = access.authority.empty();
    TRY(client->network_, named_tls(client->core_, options));
  } else {
    client->network_ = make_named_network(client->core_);
  }
  client->connections_.emplace(*client->network_, client->core_.clock());
  return client;
}

void S3Client::pause(Duration time) {
  core_.run_until([] { return false; }, time);
}

std::string S3Client::path_of(const std::string& name) const {
  return fmt::format("/{}/{}{}", location_.bucket, location_.prefix, name);
}

Result<HttpResponse> S3Client::attempt(const S3Request& request, uint64_t bytes_max, Instant deadline) {
  HttpCall call = sign_s3_request(request, server_, access_, core_.clock().wall_now());
  call.response_bytes_max = std::max(bytes_max, s3_refusal_bytes_max);
  call.limit = std::min(s3_attempt_limit(request.body.size() + bytes_max), deadline - now());
  if (call.limit <= 0s) return fail(ErrorCode::unavailable, "{} does not answer in time", access_.endpoint);
  Result<HttpResponse> response = *run_task(core_, connections_->call(std::move(call)));
  if (response && response->status / 100 != 2) return fail(s3_refusal(*response));
  if (response) return response;
  const Error& error = response.error();
  if (error.code == ErrorCode::too_large) return response;
  if (error.code == ErrorCode::unauthorized)
    return fail(error.code, "{}: {}. Give its authority with --s3-ca FILE", access_.endpoint, error.message);
  return fail(ErrorCode::unavailable, "{} does not answer: {}", access_.endpoint, error.message);
}

Result<HttpResponse> S3Client::send(const S3Request& request, uint64_t bytes_max, Instant deadline) {
  const Instant gives_up = std::min(deadline, now() + patience);
  Backoff pauses(s3_first_pause, s3_longest_pause);
  for (int attempts = 1;; ++attempts) {
    Result<HttpResponse> response = attempt(request, bytes_max, deadline);
    if (response) return response;
    const Error& error = response.error();
    const Duration wait = pauses.next();
    if (error.code != ErrorCode::unavailable || attempts == attempts_max || now() + wait >= gives_up)
      return fail(error.code, "{} s3:/{}: {}", to_string(request.method), request.path, error.message);
    pause(wait);
  }
}

Result<S3Page> S3Client::list(const std::string& begin, const std::string& token) {
  S3Request request{.path = "/" + location_.bucket};
  request.query["list-type"] = "2";
  request.query["prefix"] = location_.prefix + begin;
  if (!token.empty()) request.query["continuation-token"] = token;
  TRY(const HttpResponse response, send(request, s3_page_bytes_max, Instant::never()));
  TRY(S3Page page, S3Page::parse(response.body));
  if (!token.empty() && page.next == token) return fail(ErrorCode::corrupt, "the listing of {} does not advance", url_);
  for (std::string& key : page.keys) key.erase(0, location_.prefix.size());
  return page;
}

Result<S3Client::Object> S3Client::get(const std::string& name, uint64_t bytes_max, Instant deadline) {
  TRY(HttpResponse response, send({.path = path_of(name)}, bytes_max, deadline));
  return Object{.bytes = std::move(response.body), .etag = etag_of(response)};
}

Status S3Client::put(const std::string& name, BytesView bytes) {
  TRY_STATUS(send(put_request(path_of(name), bytes), 0, Instant::never()));
  return {};
}

Result<std::string> S3Client::put_if(const std::string& name, BytesView bytes, const std::string& etag,
                                     Instant deadline) {
  S3Request request = put_request(path_of(name), bytes);
  if (etag.empty())
    request.headers["if-none-match"] = "*";
  else
    request.headers["if-match"] = etag;
  const Result<HttpResponse> response = send(request, 0, deadline);
  if (response) return etag_of(*response);
  const Error& error = response.error();
  if (error.code == ErrorCode::not_found && !etag.empty()) return fail(ErrorCode::already_exists, "{}", error.message);
  if (error.code != ErrorCode::already_exists) return fail(error);
  // An earlier attempt may have written the object, and lost its answer.
  const Result<Object> present = get(name, bytes.size(), deadline);
  if (present && present->bytes == bytes) return present->etag;
  if (!present && present.error().code == ErrorCode::unavailable) return fail(present.error());
  return fail(error);
}

Status S3Client::remove(const std::string& name, Instant deadline) {
  const Result<HttpResponse> response = send({.method = HttpMethod::delete_, .path = path_of(name)}, 0, deadline);
  if (!response && response.error().code != ErrorCode::not_found) return fail(response.error());
  return {};
}

}  // namespace asterism
