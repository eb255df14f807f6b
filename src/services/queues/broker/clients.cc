#include "services/queues/broker/clients.h"

#include "services/queues/broker/inbox.h"

namespace asterism::queues {

namespace {

constexpr Duration clients_answer_limit = 5s;

proto::ClientConnection connection_of(const ClientLink& link, bool with_channels) {
  proto::ClientConnection connection;
  connection.set_node(link.broker.context.member.cluster.name_of(link.broker.context.self));
  connection.set_protocol(Bytes(link.protocol));
  connection.set_role(Bytes(role_name(link.session.user())));
  connection.set_vhost(link.session.vhost());
  connection.set_peer_host(link.peer_address.host);
  connection.set_peer_port(link.peer_address.port);
  connection.set_host(link.own_address.host);
  connection.set_port(link.own_address.port);
  connection.set_connected_us(link.connected_at.us);
  if (link.describe) link.describe(connection);
  connection.set_channel_count(connection.channels_size());
  if (!with_channels) connection.clear_channels();
  return connection;
}

/// Returns the bytes that it has added.
size_t add_consumers(const Inbox& inbox, proto::ClientConnection& connection) {
  size_t bytes = 0;
  for (const auto& [tag, each] : inbox.consumers()) {
    proto::ClientConnection::Consumer& consumer = *connection.add_consumers();
    consumer.set_channel(inbox.channel());
    consumer.set_tag(tag);
    consumer.set_queue(each.queue);
    consumer.set_no_ack(each.no_ack);
    consumer.set_prefetch(each.prefetch);
    consumer.set_exclusive(each.is_exclusive);
    bytes += consumer.ByteSizeLong();
  }
  return bytes;
}

}  // namespace

Clients::Clients(Member& member) : member_(member) {
  member.rpc.handle(method::clients,
                    [this](RpcRequest request) -> Task<Result<Bytes>> { co_return answer(request.payload); });
}

Result<Bytes> Clients::answer(BytesView encoded) const {
  TRY(const auto question, parsed<proto::ClientsQuestion>(encoded));
  proto::ClientsAnswer all;
  size_t bytes = 0;
  for (const ClientLink* link : links) {
    if (link->is_closing || (question.has_role() && role_name(link->session.user()) != question.role())) continue;
    proto::ClientConnection& connection = *all.add_connections() = connection_of(*link, question.with_channels());
    bytes += connection.ByteSizeLong();
    for (const Inbox* inbox : link->inboxes)
      if (question.with_consumers() && bytes <= answer_bytes_max) bytes += add_consumers(*inbox, connection);
    if (bytes > answer_bytes_max)
      return fail(ErrorCode::too_large, "the list of {} has more than {} MiB", connection.node(),
                  answer_bytes_max >> 20);
  }
  return all.SerializeAsString();
}

Task<Result<std::vector<proto::ClientConnection>>> Clients::list(proto::ClientsQuestion question) {
  std::vector<NodeId> nodes;
  for (const auto& [id, node] : member_.cluster.nodes()) {
    // All cores of a machine serve the ports of its first node.
    const NodeInfo* first = member_.cluster.node(machine_of(id, node.place));
    const bool has_clients = first != nullptr && (first->port("amqp") != 0 || first->port("stomp") != 0);
    if (has_clients && member_.liveness.up(id)) nodes.push_back(id);
  }
  std::vector<proto::ClientConnection> all;
  for (const NodeId node : nodes) {
    const Instant deadline = member_.ports.executor.now() + clients_answer_limit;
    const Result<Bytes> encoded =
        co_await member_.rpc.call(node, method::clients, question.SerializeAsString(), deadline);
    if (!encoded && !member_.liveness.up(node)) continue;  // its connections have ended with it
    CO_TRY_STATUS(encoded);
    CO_TRY(auto answer, parsed<proto::ClientsAnswer>(*encoded));
    std::ranges::move(*answer.mutable_connections(), std::back_inserter(all));
  }
  co_return all;
}

}  // namespace asterism::queues
