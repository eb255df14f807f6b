// A client of PostgreSQL's protocol without TLS and passwords, for tests and the simulator.
#pragma once

#include "front/clients/client_input.h"
#include "services/streams/postgres/client_messages.h"

namespace asterism::streams::postgres {

/// One call at a time, and none after one that failed or was destroyed. Calls have no time limit. A statement's error
/// is in its Reply; the errors of the calls are those of the connection, and `corrupt`.
class Client {
 public:
  explicit Client(std::unique_ptr<Stream> stream) : stream_(std::move(stream)), input_(*stream_) {}
  /// Connects and starts a session. Errors: also unavailable, if the server refuses the session.
  static Task<Result<std::unique_ptr<Client>>> open(Network& network, Address address);

  Task<Result<Reply>> query(std::string text);
  /// By the extended protocol, with parameters and results as texts.
  Task<Result<Reply>> execute(std::string text, TextRow parameters);

  Task<Status> send(Bytes messages);
  /// Up to the first message of that type, or to ReadyForQuery. An error before the connection ends is a Reply too.
  Task<Result<Reply>> receive(char last = backend::ready);
  CancelKey key() const { return key_; }

 private:
  std::unique_ptr<Stream> stream_;
  ClientInput input_;
  CancelKey key_;
};

}  // namespace asterism::streams::postgres
