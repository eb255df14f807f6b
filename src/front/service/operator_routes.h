// Routes for the commands that save and restore data. They require what is in node.secret, or a superuser's login.
// Statuses: 400 malformed, 403 not allowed, 409 it can never succeed, 429 and 503 another attempt may.
#pragma once

#include "front/http/http.h"
#include "front/http/http_guard.h"

namespace asterism {

/// The references must outlive it, and it the router's server.
class OperatorRoutes {
 public:
  static constexpr const char* secret_header = "Asterism-Secret";
  using Handler = std::function<Task<Result<HttpResponse>>(HttpRequest request)>;

  OperatorRoutes(HttpGuard& guard, const std::string& secret, Audit audit)
      : guard_(guard), secret_(secret), audit_(std::move(audit)) {}

  /// For POST. Without a limit the server's holds.
  void add(HttpRouter& router, const char* path, Handler handler, std::optional<Duration> limit = {});
  /// Writes a line of the audit log.
  void audit(const HttpRequest& request, const std::string& what, const Status& outcome) const;

 private:
  Task<bool> is_allowed(const HttpRequest& request) const;

  HttpGuard& guard_;
  const std::string& secret_;
  const Audit audit_;
};

}  // namespace asterism
