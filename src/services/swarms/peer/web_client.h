// GET requests to other people's trackers and web seeds: redirects, logins in URLs, gzip and a kept connection.
#pragma once

#include "front/http/http_message.h"
#include "front/http/url.h"
#include "services/swarms/peer/context.h"

namespace asterism::swarms {

struct WebUrl {
  Url url;
  std::string login;  // "user:password", decoded; empty if there is none
};

/// Of http and https. Spaces and other bytes that should have been encoded are taken. Errors: invalid_argument.
Result<WebUrl> parse_web_url(std::string_view text);

struct WebRequest {
  std::string url{};
  std::string query{};  // added to the URL's own, and to a redirect that has none
  HttpHeaders headers{};
  size_t bytes_max = 0;  // of the body, also after gzip
};

/// Takes one request at a time.
class WebClient {
 public:
  static constexpr size_t redirects_max = 10;

  /// The ports must outlive it.
  explicit WebClient(const PeerPorts& ports) : ports_(ports) {}

  /// Any status but a redirect is a success. A login goes only to the server whose URL has it. Errors: invalid_argument
  /// (a URL), unsupported (https without TLS), unavailable, timeout, closed, corrupt, too_large.
  Task<Result<HttpResponse>> get(WebRequest request);

 private:
  Task<Result<HttpResponse>> follow(std::string& place, const WebRequest& request);
  Task<Result<HttpResponse>> ask(const WebUrl& to, const WebRequest& request);

  const PeerPorts& ports_;
  std::unique_ptr<Stream> idle_;
  Url idle_server_;
  /// The last request's URL and where it led, so that the pieces of a file are redirected once.
  std::string asked_, led_to_;
};

}  // namespace asterism::swarms
