// A client of Redis's protocol for the simulator's workload and stories.
#pragma once

#include <functional>

#include "engine/runtime/timeout.h"
#include "front/clients/client_input.h"
#include "services/keys/resp/request.h"
#include "services/keys/resp/value.h"

namespace asterism::keys::simulated {

using Words = std::vector<Bytes>;

/// Connects when it needs to, and follows MOVED.
class Session {
 public:
  Session(Network& network, std::function<Address()> some_node, Duration patience = 4s)
      : network_(network), some_node_(std::move(some_node)), patience_(patience) {}

  /// Sends them at once, and returns the last reply. An error reply is an error. The connection ends with any error,
  /// after which the commands may or may not have taken effect.
  Task<Result<resp::Value>> pipeline(std::vector<Words> commands) {
    Result<resp::Value> reply = co_await with_timeout(patience_, exchange(commands));
    if (reply && reply->type != resp::Value::Type::error) co_return reply;
    input_.reset();
    stream_.reset();
    if (!reply) co_return reply;
    if (reply->text.starts_with("MOVED")) {
      const size_t host = reply->text.rfind(' ') + 1, colon = reply->text.rfind(':');
      moved_to_ = Address{reply->text.substr(host, colon - host),
                          static_cast<uint16_t>(std::stoi(reply->text.substr(colon + 1)))};
    }
    co_return fail(reply->text.starts_with("MOVED") ? ErrorCode::not_leader : ErrorCode::timeout, "{}", reply->text);
  }
  /// not_leader: it was not run.
  Task<Result<resp::Value>> call(Words command) {
    const std::vector<Words> one{std::move(command)};
    const Result<resp::Value> reply = co_await pipeline(one);
    co_return !reply && reply.error().code == ErrorCode::not_leader ? co_await pipeline(one) : reply;
  }
  /// How many it has made.
  size_t connections() const { return connections_; }
  /// The node that has answered. Only after a call that succeeded.
  Address server() const { return stream_->remote_address(); }

 private:
  Task<Result<resp::Value>> exchange(const std::vector<Words>& commands) {
    if (!stream_) {
      CO_TRY(stream_, co_await connect(network_, moved_to_ ? *std::exchange(moved_to_, {}) : some_node_()));
      input_.emplace(*stream_);
      ++connections_;
    }
    Bytes bytes;
    for (const Words& command : commands)
      resp::write_request(std::vector<BytesView>(command.begin(), command.end()), bytes);
    CO_TRY_STATUS(co_await write_all(*stream_, Buffer(std::move(bytes))));
    std::optional<resp::Value> reply;
    for (size_t replies = 0; replies < commands.size(); replies += reply.has_value()) {
      BytesView rest = input_->rest();
      CO_TRY(reply, resp::take_value(rest));
      input_->take(input_->rest().size() - rest.size());
      if (!reply) CO_TRY_STATUS(co_await input_->receive());
    }
    co_return std::move(*reply);
  }

  Network& network_;
  const std::function<Address()> some_node_;
  const Duration patience_;
  std::optional<Address> moved_to_;
  std::unique_ptr<Stream> stream_;
  std::optional<ClientInput> input_;
  size_t connections_ = 0;
};

}  // namespace asterism::keys::simulated
