// A node's HTTP server: status, metrics, administration, the console, and the routes of the services.
#pragma once

#include "front/access/request_limits.h"
#include "front/http/http.h"
#include "front/http/http_guard.h"
#include "front/service/operator_routes.h"
#include "node/console_face.h"
#include "node/join_requests.h"
#include "node/node.h"
#include "node/story_requests.h"

namespace asterism {

/// Made when the node is ready to serve; destroying it ends every connection. The node's parts must outlive it.
class HttpFace {
 public:
  HttpFace(Node& node, NodePorts ports, NodeEnvironment* environment, Log log);

  /// Errors: already_exists where the port is in use.
  Status listen();
  /// Ends all requests. listen() may follow.
  void close();

 private:
  /// `outside`: for `outside_http_`, where metrics need a login too.
  HttpRouter routes(bool outside);
  void add_overview_routes(HttpRouter& router);
  void add_acts(HttpRouter& router);
  /// `superuser`: it changes something.
  HttpHandler guarded(HttpHandler handler, bool superuser);
  HttpResponse begin_drain(const HttpRequest& request);
  /// POST /backup: a request of backups.h.
  Task<Result<HttpResponse>> call_backups(HttpRequest request);
  void listen_outside();
  Task<HttpResponse> problems();
  /// GET /clearance?node=NAME
  Task<HttpResponse> clearance(HttpRequest request);
  Task<HttpResponse> verify(HttpRequest request);
  void report(MetricsPage& page) const;

  Node& node_;
  NodePorts ports_;
  Log log_;
  HttpGuard& guard_;
  RequestLimits limits_;
  ConsoleFace console_;
  StoryRequests stories_;
  std::unique_ptr<JoinRequests> joins_;            // where there is a process around the node
  std::optional<OperatorRoutes> operator_routes_;  // where there is a process around the node
  std::unique_ptr<HttpServer> http_;
  std::unique_ptr<HttpServer> outside_http_;  // where `http_` is not reached from other machines
};

}  // namespace asterism
