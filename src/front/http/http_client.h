// A minimal HTTP/1.1 client.
#pragma once

#include "engine/ports/network.h"
#include "engine/runtime/task.h"
#include "front/http/http_message.h"

namespace asterism {

struct HttpCall {
  Address to{};
  std::string host{};  // what the server is called, where that is not `to`
  HttpMethod method = HttpMethod::get;
  std::string other_method{};  // the method's name where `method` is `other`; not for HttpClientExchange
  std::string target = "/";    // path and query, encoded
  HttpHeaders headers{};
  Bytes body{};
  /// For everything from connecting to the last byte.
  Duration limit = 5s;
  size_t response_bytes_max = 16 << 20;
};

/// Any status is a success here. Errors: timeout, unavailable (no server listens), closed (the answer was cut off),
/// corrupt (it is no HTTP), too_large. The network must outlive the task.
Task<Result<HttpResponse>> http_call(Network& network, HttpCall call);
/// The same on a connection that is kept. Connects if `kept` is null, and leaves it null unless it can take a next
/// call.
Task<Result<HttpResponse>> http_call(Network& network, HttpCall call, std::unique_ptr<Stream>& kept);

/// Calls that share connections, for many large requests: TLS and TCP begin once. Several may be in flight, each on a
/// connection of its own.
class HttpConnections {
 public:
  /// A connection that was idle for longer is not used again, since its server may be closing it.
  static constexpr Duration idle_limit = 5s;

  /// The arguments must outlive it.
  HttpConnections(Network& network, const Clock& clock) : network_(network), clock_(clock) {}
  /// As http_call(). All calls go to the same server. If that has restarted, one call may fail with `closed` or `io`.
  Task<Result<HttpResponse>> call(HttpCall call);

 private:
  struct Idle {
    std::unique_ptr<Stream> stream;
    Instant since;
  };

  Network& network_;
  const Clock& clock_;
  std::vector<Idle> idle_;
};

/// One request whose body is given, and whose answer is taken, piece by piece: either may have any size. Errors: those
/// of http_call().
class HttpClientExchange {
 public:
  /// Connects and sends the head. `call` has no body, and its limit is for each single wait. The network must outlive
  /// the object.
  static Task<Result<std::unique_ptr<HttpClientExchange>>> begin(Network& network, HttpCall call, HttpFraming body);

  /// More of a body that is chunked. After an error finish() tells what the server said, if anything.
  Task<Status> write(Bytes bytes);
  /// Ends the request's body. The head of the answer.
  Task<Result<HttpResponse>> finish();
  /// The next bytes of the answer's body; none at its end.
  Task<Result<Bytes>> read();
  /// Once, at the end of the body: the fields of a trailer that finish() has not given with the head.
  HttpHeaders take_trailer() { return decoder_.take().headers; }

 private:
  HttpClientExchange(std::unique_ptr<Stream> stream, const HttpCall& call, HttpFraming body);
  Task<Status> send(Buffers pieces);
  Task<Status> receive();

  std::unique_ptr<Stream> stream_;
  const Duration limit_;
  const HttpFraming body_;
  bool unwritable_ = false;  // a write has failed, or was cancelled and may still be in flight
  Bytes in_, begun_;         // not decoded yet; of the body, that came with the head
  HttpResponseDecoder decoder_;
};

}  // namespace asterism
