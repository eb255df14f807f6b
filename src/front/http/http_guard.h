// Authorizes HTTP requests that read a node's state or change it.
#pragma once

#include "front/http/http_login.h"

namespace asterism {

/// Used by one core. All that it is made of outlives it.
class HttpGuard {
 public:
  /// No login is required.
  explicit HttpGuard(std::string folder_secret = {}) : folder_secret_(std::move(folder_secret)) {}
  /// `folder_secret`: a client that knows it may do everything; "": there is none.
  HttpGuard(Authenticator& authenticator, const AccessState& access, std::string folder_secret)
      : authenticator_(&authenticator), access_(&access), folder_secret_(std::move(folder_secret)) {}

  bool on() const { return authenticator_ != nullptr; }
  /// The request's user (http_login.h), or the answer that refuses it: 401 or 503. Nothing where no user has to log
  /// in, and for commands on this machine that can read the node's folder: they send its secret in the Bearer scheme
  /// (RFC 6750).
  Task<std::expected<std::optional<Principal>, HttpResponse>> sender(const HttpRequest& request);
  /// As sender(), for requests that have programs run: where no login is required, they need the folder's secret.
  Task<std::expected<std::optional<Principal>, HttpResponse>> proven_sender(const HttpRequest& request);
  /// What to refuse the request with, if anything: also 403 where `superuser` is wanted and it is none.
  Task<std::optional<HttpResponse>> refusal(const HttpRequest& request, bool superuser);

 private:
  bool has_secret(const HttpRequest& request) const;

  Authenticator* authenticator_ = nullptr;
  const AccessState* access_ = nullptr;
  std::string folder_secret_;
};

/// What a command sends that knows the secret.
std::pair<std::string, std::string> folder_secret_header(const std::string& secret);

}  // namespace asterism
