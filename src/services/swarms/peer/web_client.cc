#include "services/swarms/peer/web_client.h"

#include <boost/url/parse.hpp>
#include <boost/url/url.hpp>

#include "engine/base/ascii.h"
#include "engine/base/base64.h"
#include "engine/base/gzip.h"
#include "front/http/http_client.h"

namespace asterism::swarms {

constexpr Duration web_request_limit = 15s;
constexpr size_t web_bytes_per_second_min = 64 << 10;

static std::string escape_url(std::string_view text) {
  return escape_numeric_host(percent_encode(text, "%:/?#[]@!$&'()*+,;="));
}

static std::unexpected<Error> malformed_url() {
  return fail(ErrorCode::invalid_argument, "the URL is malformed: write it like https://example.org/path");
}

static bool is_same_server(const Url& one, const Url& other) {
  return one.tls == other.tls && one.address == other.address;
}

static bool has_header(const HttpResponse& response, std::string_view name, std::string_view word) {
  const std::string* value = response.header(name);
  return value != nullptr && folded(*value).contains(word);
}

static Result<std::string> resolve_location(std::string_view from, std::string_view location) {
  const std::string base_text = escape_url(from), reference_text = escape_url(location);
  const auto base = boost::urls::parse_uri(base_text);
  const auto reference = boost::urls::parse_uri_reference(reference_text);
  boost::urls::url resolved;
  if (!base || !reference || !boost::urls::resolve(*base, *reference, resolved)) return malformed_url();
  return std::string(resolved.buffer());
}

Result<WebUrl> parse_web_url(std::string_view text) {
  const std::string escaped = escape_url(text);
  const auto parsed = boost::urls::parse_uri(escaped);
  if (!parsed) return malformed_url();
  boost::urls::url bare(*parsed);
  bare.remove_userinfo();
  TRY(Url url, parse_url(bare.buffer()));
  return WebUrl{std::move(url), parsed->has_userinfo() ? parsed->user() + ":" + parsed->password() : ""};
}

Task<Result<HttpResponse>> WebClient::ask(const WebUrl& to, const WebRequest& request) {
  Network* network = to.url.tls ? ports_.tls : &ports_.network;
  if (network == nullptr) co_return fail(ErrorCode::unsupported, "https needs a cluster with --torrent-hosts names");
  HttpCall call{.to = to.url.address,
                .host = to.url.host,
                .target = to.url.target,
                .headers = request.headers,
                .limit = web_request_limit + std::chrono::seconds(request.bytes_max / web_bytes_per_second_min),
                .response_bytes_max = request.bytes_max};
  call.headers.emplace_back("User-Agent", "Asterism");
  if (!to.login.empty()) call.headers.emplace_back("Authorization", "Basic " + to_base64(to.login));
  if (!is_same_server(std::exchange(idle_server_, to.url), to.url)) idle_.reset();
  if (idle_) {
    auto response = co_await http_call(*network, call, idle_);
    // After other errors the server may just have closed the idle connection.
    if (response || response.error().code == ErrorCode::too_large) co_return response;
  }
  co_return co_await http_call(*network, std::move(call), idle_);
}

/// `place` ends as the URL that has answered.
Task<Result<HttpResponse>> WebClient::follow(std::string& place, const WebRequest& request) {
  CO_TRY(const WebUrl first, parse_web_url(request.url));
  for (size_t redirects = 0; redirects <= redirects_max; ++redirects) {
    CO_TRY(WebUrl to, parse_web_url(place));
    if (is_this_machine(to.url.address.host) && !is_this_machine(first.url.address.host))
      co_return fail(ErrorCode::invalid_argument, "the server redirects to this machine's loopback");
    if (to.login.empty() && is_same_server(to.url, first.url)) to.login = first.login;
    const bool has_query = to.url.target.contains('?');
    if (!request.query.empty() && (redirects == 0 || !has_query))
      to.url.target += (has_query ? "&" : "?") + request.query;
    CO_TRY(HttpResponse response, co_await ask(to, request));
    const std::string* location = response.header("Location");
    if (response.status / 100 != 3 || location == nullptr) co_return response;
    CO_TRY(place, resolve_location(place, *location));
  }
  co_return fail(ErrorCode::unavailable, "the server redirects more than {} times", redirects_max);
}

Task<Result<HttpResponse>> WebClient::get(WebRequest request) {
  const bool is_known = request.query.empty() && std::exchange(asked_, "") == request.url;
  std::string place = is_known ? led_to_ : request.url;
  CO_TRY(HttpResponse response, co_await follow(place, request));
  // After an error the next request begins at its own URL, since a redirect may have expired.
  if (response.status / 100 == 2) {
    asked_ = request.url;
    led_to_ = place;
  }
  // A web seed may label a stored .gz file so, and its bytes are wanted as they are.
  const bool accepts_gzip = std::ranges::count(request.headers, "Accept-Encoding", &HttpHeaders::value_type::first) > 0;
  if (accepts_gzip && has_header(response, "Content-Encoding", "gzip")) {
    CO_TRY(response.body, gunzip(response.body, request.bytes_max));
  }
  co_return response;
}

}  // namespace asterism::swarms
