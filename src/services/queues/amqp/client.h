// A client of AMQP 0-9-1 with one channel, for the simulator.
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
    Bytes payload{}, body{};
    Method method() const { return *Method::decode(payload); }
  };

  /// Each call has `limit`.
  static Task<Result<std::unique_ptr<Client>>> open(Network& network, Address address, Duration limit);
  Client(std::unique_ptr<Stream> stream, Duration limit)
      : stream_(std::move(stream)), input_(*stream_), limit_(limit) {}

  /// For a method without an answer. It leaves with the next call.
  void send(const Method& method) { method.append_to(output_, method.id == MethodId::connection_close ? 0 : 1); }
  void publish(const Method& method, BytesView body);
  /// Returns the answer. What the server sends unasked meanwhile is kept for next().
  Task<Result<Received>> call(Method method);
  /// A delivery, a confirm or a return.
  Task<Result<Received>> next();

 private:
  Task<Status> shake_hands();
  Task<Result<Received>> receive();
  Task<Result<Received>> receive_answer();

  const std::unique_ptr<Stream> stream_;
  ClientInput input_;
  const Duration limit_;
  Bytes output_;
  std::deque<Received> unasked_;
};

}  // namespace asterism::queues::amqp
