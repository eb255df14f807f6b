// RabbitMQ's direct reply-to: a reply goes to the requester's connection without a queue, at most once.
#pragma once

#include "engine/cluster/member.h"
#include "services/queues/broker/discards.h"

namespace asterism::queues {

class DirectReplies {
 public:
  /// What a requester consumes from. An address is this, a dot, the node, a dot and a random number.
  static constexpr BytesView queue = "amq.rabbitmq.reply-to";
  static bool is_address(BytesView name) {
    return name.starts_with(queue) && name.substr(queue.size()).starts_with('.');
  }
  /// Gets an encoded message.
  using Receive = std::function<void(BytesView message)>;

  /// Registers its RPC.
  DirectReplies(Member& member, Discards& discards);

  /// Returns a new address, whose replies `receive` gets until close().
  Bytes open(Receive receive);
  void close(const Bytes& address) { open_.erase(address); }
  void send(BytesView address, BytesView message);
  Task<bool> is_open(Bytes address);

 private:
  /// Without a message it only says whether the address is open.
  bool receive(BytesView address, BytesView message);

  Member& member_;
  Discards& discards_;
  std::map<Bytes, Receive, std::less<>> open_;
};

}  // namespace asterism::queues
