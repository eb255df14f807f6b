// A small HTTP/1.1 server for status, metrics and the console, with WebSockets. One per core.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <string>

#include "engine/base/log.h"
#include "engine/base/metrics.h"
#include "engine/ports/network.h"
#include "engine/runtime/channel.h"
#include "engine/runtime/task_group.h"
#include "front/clients/large_requests.h"
#include "front/clients/traffic.h"
#include "front/http/http_exchange.h"
#include "front/http/websocket_connection.h"

namespace asterism {

/// Answers one request. It is destroyed, at any point where it waits, when its time is up or the server stops.
using HttpHandler = std::function<Task<HttpResponse>(HttpRequest)>;

/// Has one WebSocket, and the request that opened it, for as long as it runs; destroyed, at any point where it waits,
/// when the server stops.
using WebSocketHandler = std::function<Task<void>(WebSocketConnection&, const HttpRequest&)>;

/// What to refuse a WebSocket with, if anything.
using WebSocketGuard = std::function<Task<std::optional<HttpResponse>>(const HttpRequest&)>;

/// Answers one request whose body, or response, may have any size. An error cuts the connection off, so that no client
/// takes half a response for a whole one. Only the server's stop() ends it early.
using HttpStreamHandler = std::function<Task<Status>(HttpExchange&)>;

/// Finds the handler of a request.
class HttpRouter {
 public:
  /// A path that ends in '/' stands for itself and everything below it, any other, and "/", for itself alone; the
  /// longest that fits wins. GET serves HEAD as well. The handler lives as long as the server, so that it may be a
  /// lambda with captures. `limit` replaces the server's `handler_limit`.
  void add(HttpMethod method, std::string path, HttpHandler handler, std::optional<Duration> limit = {});

  /// A path for WebSockets, and beside them for what add() has there. Only pages of this server may open them
  /// (is_same_origin), unless HttpServerOptions::any_origin.
  /// `guard` may refuse the request before that, too.
  void add_websocket(std::string path, WebSocketHandler handler, WebSocketGuard guard = {});
  struct WebSocketRoute {
    std::string path;
    WebSocketHandler handler;
    WebSocketGuard guard;
  };
  const WebSocketRoute* find_websocket(std::string_view path) const;

  /// All methods of the paths that begin with this one. A router has one such handler.
  void set_stream(std::string path, HttpStreamHandler handler);
  const std::string& stream_path() const { return stream_path_; }  // "": there is none
  const HttpStreamHandler& stream_handler() const { return stream_handler_; }

  struct Match {
    const HttpHandler* handler = nullptr;
    std::optional<Duration> limit{};
    /// Where there is none: the methods that the path has, for the Allow header; empty where the path is unknown.
    std::string allowed{};
  };
  Match find(HttpMethod method, std::string_view path) const;

 private:
  struct Route {
    HttpMethod method;
    std::string path;
    HttpHandler handler;
    std::optional<Duration> limit;
  };
  std::vector<Route> routes_;
  std::vector<WebSocketRoute> websockets_;
  std::string stream_path_;
  HttpStreamHandler stream_handler_;
};

struct HttpServerOptions {
  HttpLimits limits;
  size_t connections_max = 256;
  /// Of these, WebSockets: one more is answered 503.
  size_t websockets_max = 32;
  WebSocketOptions websocket;
  /// Pages from everywhere may ask and open WebSockets (CORS), as those that use a wallet do.
  bool any_origin = false;
  /// Requests of limits.large_target that are received or answered at a time: one more is answered 503.
  size_t large_bodies_max = 16;
  /// From the first byte of a request to the end of its head, and from there to the end of its body: else 408.
  Duration head_limit = 10s;
  Duration body_limit = 30s;
  /// How long a connection may be silent between requests.
  Duration idle_limit = 60s;
  /// How long a handler may take: else 503.
  Duration handler_limit = 60s;
  /// How long a client may take to receive a response.
  Duration write_limit = 30s;
  /// How long a client may neither send nor receive anything while bodies of any size pass.
  Duration stream_silence_limit = 10min;
  /// How long stop() waits for requests under way.
  Duration stop_limit = 500ms;
  /// Counts each request that reaches the router. It must outlive the server.
  Traffic* traffic = nullptr;
  /// Large bodies wait for their turn there. It must outlive the server.
  LargeRequests* large_requests = nullptr;
};

struct HttpServerCounters {
  uint64_t connections_total = 0;    // accepted
  uint64_t evicted_total = 0;        // idle connections that were closed to make room
  uint64_t responses_total[6] = {};  // by the first digit of the status; [0] is unused
  uint64_t websockets_open = 0;      // a gauge
  uint64_t bytes_received = 0, bytes_sent = 0;
  LatencyHistogram request_time;  // from the end of the request to the end of the response
};

/// Requests of one connection are answered one after another; while one is, no other is decoded. Bad input ends
/// its own connection only. Where all connections are taken, a new one takes the place of the one that has been idle
/// for longest, and waits where none is idle.
class HttpServer {
 public:
  /// Serves at once. The executor, what the handlers refer to and the log's sink outlive it.
  HttpServer(Executor& executor, std::unique_ptr<Listener> listener, HttpRouter router, Log log,
             HttpServerOptions options = {});
  HttpServer(const HttpServer&) = delete;
  ~HttpServer();

  /// Accepts no more, closes what is idle, and lets requests under way end within `stop_limit`.
  Task<void> stop();
  Address local_address() const { return address_; }
  size_t connection_count() const { return connections_.size(); }
  const HttpServerCounters& counters() const { return counters_; }
  void report(MetricsPage& page) const;

 private:
  struct Connection;
  using Place = std::list<Connection>::iterator;

  Task<void> accept_all();
  Task<void> serve(Place place);
  Task<Result<Bytes>> read_first_bytes(Connection& connection);
  bool has_client_gone(Connection& connection);
  Task<bool> serve_one(Connection& connection);
  struct LargeBody;
  Task<Status> receive(Connection& connection, HttpRequestDecoder& decoder, std::optional<LargeBody>& large,
                       LargeRequests::Claim& claim);
  Task<HttpResponse> answer(HttpRequest request);
  Task<bool> serve_stream(Connection& connection, HttpRequestDecoder& decoder);
  Task<void> serve_websocket(Connection& connection, HttpRequest request, const HttpRouter::WebSocketRoute& route);
  Task<HttpResponse> answer_upgrade(const HttpRequest& request, const HttpRouter::WebSocketRoute& route);
  Task<bool> send(Connection& connection, HttpResponse response, bool head_only, bool keep_alive);
  Task<void> reject(Connection& connection, int status, std::string_view message);
  void count_request(Instant begun, int status);
  void evict();

  Executor& executor_;
  std::unique_ptr<Listener> listener_;
  Address address_;
  HttpRouter router_;
  Log log_;
  HttpServerOptions options_;
  HttpServerCounters counters_;
  std::list<Connection> connections_;
  WaitQueue room_;
  bool stopping_ = false;
  size_t large_bodies_ = 0;
  TaskGroup tasks_;     // one per connection
  TaskGroup accepter_;  // accept_all()
};

}  // namespace asterism
