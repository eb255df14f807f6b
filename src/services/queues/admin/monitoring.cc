#include "services/queues/admin/monitoring.h"

#include <boost/json.hpp>

#include "engine/base/ascii.h"
#include "engine/base/utf8.h"
#include "engine/cluster/verdict_watch.h"

namespace asterism::queues {

namespace {

/// Clients refuse to start without some of these. NServiceBus asks for stream_queue, because in RabbitMQ dead letters
/// are safe only with it.
constexpr std::string_view feature_flags[] = {"implicit_default_bindings", "quorum_queue", "stream_queue"};

/// RabbitMQ's names of protocols, and the ports that speak them.
constexpr std::pair<std::string_view, const char*> protocol_ports[] = {
    {"amqp", "amqp"},   {"amqp091", "amqp"},   {"amqp10", "amqp"},    {"amqps", "amqp"},
    {"stomp", "stomp"}, {"http", "amqp_http"}, {"https", "amqp_http"}};

/// What a connection and its channels have in common.
json::object origin_json(const proto::ClientConnection& connection, std::string name) {
  json::object object;
  object["name"] = name;
  object["node"] = node_name(connection.node());
  object["user"] = connection.role().empty() ? "guest" : to_utf8(connection.role());
  object["vhost"] = connection.vhost();
  object["peer_host"] = connection.peer_host();
  object["peer_port"] = connection.peer_port();
  object["state"] = "running";
  return object;
}

json::object channel_origin_json(const proto::ClientConnection& connection, uint32_t number) {
  json::object object = origin_json(connection, fmt::format("{} ({})", connection_name(connection), number));
  object["number"] = number;
  object["connection_name"] = connection_name(connection);
  return object;
}

Status check_listener(const Broker& broker, BytesView kind, BytesView wanted) {
  for (const auto& [name, port] : broker.ports)
    if (kind == "port-listener" && std::to_string(port) == wanted) return {};
  for (const auto& [protocol, name] : protocol_ports)
    if (kind == "protocol-listener" && protocol == folded(wanted) && broker.ports.contains(name)) return {};
  return fail(ErrorCode::unavailable, "No active listener");
}

}  // namespace

std::string node_name(BytesView node) { return fmt::format("asterism@{}", node); }

std::string connection_name(const proto::ClientConnection& connection) {
  return fmt::format("{}:{} -> {}:{}", connection.peer_host(), connection.peer_port(), connection.host(),
                     connection.port());
}

void add_connection_json(const proto::ClientConnection& connection, json::array& all) {
  const FieldTable properties = FieldTable::decode(connection.client_properties()).value_or(FieldTable());
  json::object object = origin_json(connection, connection_name(connection));
  object["protocol"] = connection.protocol();
  object["type"] = "network";
  object["host"] = connection.host();
  object["port"] = connection.port();
  object["channels"] = connection.channel_count();
  object["connected_at"] = connection.connected_us() / 1000;
  object["client_properties"] = table_json(properties);
  if (const BytesView name = properties.text("connection_name"); !name.empty())
    object["user_provided_name"] = to_utf8(name);
  all.push_back(std::move(object));
}

void add_channels_json(const proto::ClientConnection& connection, json::array& all) {
  for (const auto& channel : connection.channels()) {
    json::object object = channel_origin_json(connection, channel.number());
    object["connection_details"] = origin_json(connection, connection_name(connection));
    object["prefetch_count"] = channel.prefetch();
    object["global_prefetch_count"] = channel.global_prefetch();
    object["messages_unacknowledged"] = channel.unacknowledged();
    object["consumer_count"] = channel.consumers();
    object["confirm"] = channel.confirms();
    object["transactional"] = channel.is_transactional();
    all.push_back(std::move(object));
  }
}

void add_consumers_json(const proto::ClientConnection& connection, json::array& all) {
  for (const auto& consumer : connection.consumers()) {
    json::object object;
    object["consumer_tag"] = to_utf8(consumer.tag());
    object["queue"] = json::object{{"name", to_utf8(consumer.queue())}, {"vhost", connection.vhost()}};
    object["channel_details"] = channel_origin_json(connection, consumer.channel());
    object["ack_required"] = !consumer.no_ack();
    object["exclusive"] = consumer.exclusive();
    object["prefetch_count"] = consumer.prefetch();
    all.push_back(std::move(object));
  }
}

void add_rates_json(const QueueRates& rates, json::object& stats) {
  stats["publish_details"].emplace_object()["rate"] = rates.published;
  stats["deliver_get_details"].emplace_object()["rate"] = rates.delivered;
  stats["ack_details"].emplace_object()["rate"] = rates.acknowledged;
}

json::array nodes_json(const Broker& broker) {
  const Member& member = broker.context.member;
  json::array all;
  for (const auto& [id, node] : member.cluster.nodes()) {
    json::object object{{"name", node_name(node.name)}, {"type", "disc"}, {"running", member.liveness.up(id)}};
    object["disk_free_alarm"] = id == broker.context.self ? broker.groups.lacks_disk()
                                                          : member.liveness.groups_of(id) == Liveness::Groups::stopped;
    // A node slows its publishers down instead of blocking them, and a minority serves nobody.
    object["mem_alarm"] = false;
    object["partitions"].emplace_array();
    all.push_back(std::move(object));
  }
  return all;
}

json::array users_json(const AccessState& access) {
  json::array all;
  for (const auto& [name, role] : access.roles()) {
    if (!role.login) continue;
    json::object user{{"name", to_utf8(name)}};
    user["tags"].emplace_array().emplace_back(access.rights(name)->superuser ? "administrator" : "management");
    all.push_back(std::move(user));
  }
  return all;
}

json::array feature_flags_json() {
  json::array all;
  for (const std::string_view name : feature_flags)
    all.push_back(
        json::object{{"name", name}, {"state", "enabled"}, {"stability", "stable"}, {"provided_by", "rabbit"}});
  return all;
}

Task<Status> check_health(Broker& broker, std::vector<Bytes> check) {
  constexpr Duration health_limit = 3s;
  const Bytes& kind = check.front();
  if (kind == "port-listener" || kind == "protocol-listener") co_return check_listener(broker, kind, check.back());
  if (kind == "node-is-quorum-critical") {
    if (!broker.groups.depend_on_this_node()) co_return Status();
    co_return fail(ErrorCode::unavailable, "queues would lose their majority if this node stopped");
  }
  const bool is_about_disk = kind == "alarms" || kind == "local-alarms" || kind == "aliveness";
  if (!is_about_disk && kind != "virtual-hosts" && kind != "is-in-service" && kind != "ready-to-serve-clients")
    co_return fail(ErrorCode::not_found, "the health check '{}' is not part of this management API", kind);
  if (kind != "local-alarms") CO_TRY_STATUS(co_await broker.exchanges.refresh(health_limit));
  if (is_about_disk && broker.groups.lacks_disk()) co_return fail(ErrorCode::unavailable, "the node is low on disk");
  if (kind != "alarms") co_return Status();
  const Member& member = broker.context.member;
  for (const auto& [node, verdict] : member.verdict_watch().sick_nodes())
    if (verdict.ailment == Ailment::full_disk)
      co_return fail(ErrorCode::unavailable, "{} is low on disk", member.cluster.name_of(node));
  co_return Status();
}

}  // namespace asterism::queues
