// One HTTP request whose body is taken, and whose response is given, piece by piece: either may have any size.
#pragma once

#include "engine/runtime/task.h"
#include "front/http/http_message.h"

namespace asterism {

struct HttpServerCounters;

/// Of a connection, which serves nothing else meanwhile. Nothing is received before it is asked for, and nothing sent
/// is queued, so that the slower side sets the pace.
class HttpExchange {
 public:
  struct Wire {
    Stream& stream;
    Bytes& in;  // received, not decoded yet
    HttpRequestDecoder& decoder;
    const Clock& clock;
    HttpServerCounters& counters;
    Duration silence_limit;
  };
  explicit HttpExchange(Wire wire);

  const HttpRequest& request() const { return request_; }  // without its body
  /// The next bytes of the body, none at its end. Errors: closed and io; timeout; corrupt, where it is no HTTP.
  Task<Result<Bytes>> read();

  // Either respond(), or begin() and write() as often as wanted. Errors: closed and io; timeout.

  Task<Status> respond(HttpResponse response);
  /// Sends the head of a response whose body has so many bytes, or any number.
  Task<Status> begin(HttpResponse head, std::optional<uint64_t> body_bytes);
  Task<Status> write(Bytes bytes);
  /// Fields that follow a chunked body. Other bodies have none.
  void set_trailer(HttpHeaders fields) { trailer_ = std::move(fields); }

  /// Of the response; 0 before it has begun.
  int status() const { return status_; }
  /// For the server, when the handler is done: ends the response, and drops what the client still sends for so long.
  /// False where the connection has to end.
  Task<bool> end(Duration drop_limit);

 private:
  Status decode();
  Task<Status> send(Buffers pieces);
  Task<Status> send_head(const HttpResponse& response, HttpLength body);
  Task<Status> drop_body();

  Wire wire_;
  HttpRequest request_;
  bool unreadable_ = false;  // the rest of what the client sends
  bool unwritable_ = false;  // a write has failed, or was cancelled and may still be in flight
  bool continued_ = false;
  int status_ = 0;
  bool begun_ = false, keep_alive_ = false;
  HttpLength body_{};  // of the response; `bytes`: that are still to come
  HttpHeaders trailer_;
};

}  // namespace asterism
