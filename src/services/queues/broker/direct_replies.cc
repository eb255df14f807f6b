#include "services/queues/broker/direct_replies.h"

#include <charconv>

#include "services/queues/limits.h"

namespace asterism::queues {

namespace {

constexpr Duration reply_address_limit = 2s;

NodeId node_in(BytesView address) {
  NodeId node;
  (void)std::from_chars(address.begin() + DirectReplies::queue.size() + 1, address.end(), node.value);
  return node;
}

/// The payload of the RPC.
Bytes addressed(BytesView address, BytesView message) {
  Bytes payload;
  ByteWriter(payload).sized(address);
  return payload.append(message);
}

}  // namespace

DirectReplies::DirectReplies(Member& member, Discards& discards) : member_(member), discards_(discards) {
  member.rpc.handle(method::direct_reply, [this](RpcRequest request) -> Task<Result<Bytes>> {
    ByteReader in(request.payload);
    const BytesView address = in.sized();
    if (receive(address, in.rest())) co_return Bytes();
    co_return fail(ErrorCode::not_found, "the requester has gone");
  });
}

Bytes DirectReplies::open(Receive receiver) {
  Bytes address = fmt::format("{}.{}.{:016x}", queue, member_.options.self.value, member_.ports.random.next());
  open_[address] = std::move(receiver);
  return address;
}

bool DirectReplies::receive(BytesView address, BytesView message) {
  const auto found = open_.find(address);
  if (found != open_.end() && !message.empty()) found->second(message);
  if (found == open_.end() && !message.empty()) discards_.note(Discard::undeliverable, "", queue);
  return found != open_.end();
}

void DirectReplies::send(BytesView address, BytesView message) {
  const NodeId node = node_in(address);
  if (node == member_.options.self)
    receive(address, message);
  else
    member_.rpc.send(node, method::direct_reply, addressed(address, message), RpcPriority::request);
}

Task<bool> DirectReplies::is_open(Bytes address) {
  const Instant deadline = member_.ports.executor.now() + reply_address_limit;
  co_return (co_await member_.rpc.call(node_in(address), method::direct_reply, addressed(address, ""), deadline))
      .has_value();
}

}  // namespace asterism::queues
