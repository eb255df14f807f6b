// A client of AMQP 0-9-1 with one channel, for the simulator and for import and export.
#pragma once

#include <deque>

#include "services/queues/amqp/frame_reader.h"

namespace asterism::queues::amqp {

/// After an error it must not be used again. Errors of all calls: closed, with the server's text if it has one;
/// timeout.
class Client {
 public:
  /// A method from the server, with its content if it has one.
  struct Received {
    Bytes payload{}, body{}, properties{};
    Method method() const { return *Method::decode(payload); }
  };

  struct Options {
    Bytes user = "guest", password = "guest", vhost = "/";
    Bytes client_properties{};
    /// The client sends no heartbeats, so the server drops it after about twice this silence. 0: never.
    uint16_t heartbeat_s = 10;
  };

  /// Each call has `limit`.
  static Task<Result<std::unique_ptr<Client>>> open(Network& network, Address address, Duration limit);
  static Task<Result<std::unique_ptr<Client>>> open(Network& network, Address address, Duration limit, Options options);
  Client(std::unique_ptr<Stream> stream, Duration limit)
      : stream_(std::move(stream)), input_(*stream_), limit_(limit) {}

  /// For a method without an answer. It leaves with the next call.
  void send(const Method& method) { method.append_to(output_, method.id == MethodId::connection_close ? 0 : 1); }
  void publish(const Method& method, BytesView body, BytesView properties = {"\0\0", 2});
  Task<Status> flush();
  /// Returns the answer. What the server sends unasked meanwhile is kept for next().
  Task<Result<Received>> call(Method method);
  /// A delivery, a confirm, a return, or the answer to a method of send(). Errors also: too_large.
  Task<Result<Received>> next();

 private:
  Task<Status> shake_hands(const Options& options);
  Task<Result<Received>> receive();
  Task<Result<Received>> receive_answer();

  const std::unique_ptr<Stream> stream_;
  ClientInput input_;
  const Duration limit_;
  Bytes output_;
  std::deque<Received> unasked_;
};

}  // namespace asterism::queues::amqp
