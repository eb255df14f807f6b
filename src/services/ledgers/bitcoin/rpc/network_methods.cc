
#include "engine/base/parse_as.h"
#include "engine/base/utf8.h"
#include "services/ledgers/bitcoin/rpc/forms.h"
#include "services/ledgers/shown.h"

namespace asterism::bitcoin::rpc {
namespace {

using boost::json::array;
using boost::json::object;

constexpr uint16_t standard_port = 18444;
constexpr int pretended_version = 270'000;  // of Bitcoin Core, as in peers_agent

/// "127.0.0.1", "127.0.0.1:18444", "[::1]:18444".
Outcome<Address> parse_address(std::string_view text) {
  std::optional<Address> address = Address::parse(text, standard_port);
  if (!address) return refuse(Code::parameter, "'{}' has no host or no port", ledgers::shown(text));
  if (address->host == "localhost") address->host = "127.0.0.1";
  if (address->host.find_first_not_of("0123456789abcdefABCDEF.:") != std::string::npos) {
    return refuse(Code::parameter, "'{}' is no IP address: names are not looked up", ledgers::shown(text));
  }
  return *address;
}

size_t count_inbound(const Peers& peers) {
  return static_cast<size_t>(
      std::ranges::count_if(peers.all(), [](const auto& peer) { return peer.second.is_inbound; }));
}

std::string services_hex(uint64_t services) { return fmt::format("{:016x}", services); }
array service_names(uint64_t services) {
  array names;
  if ((services & service_network) != 0) names.push_back("NETWORK");
  if ((services & service_witness) != 0) names.push_back("WITNESS");
  return names;
}

Outcome<Json> get_network_info(const Call& call) {
  const Peers& peers = call.node.peers();
  const size_t all = peers.all().size(), inbound = count_inbound(peers);
  constexpr uint64_t services = service_network | service_witness;
  return object{{"version", pretended_version},
                {"subversion", peers_agent},
                {"protocolversion", protocol_version},
                {"localservices", services_hex(services)},
                {"localservicesnames", service_names(services)},
                {"localrelay", true},
                {"timeoffset", 0},
                {"networkactive", !call.node.connections().is_cut_off()},
                {"connections", all},
                {"connections_in", inbound},
                {"connections_out", all - inbound},
                {"networks", array{}},
                {"relayfee", amount(relay_fee_rate)},
                {"incrementalfee", amount(relay_fee_rate)},
                {"localaddresses", array{}},
                {"warnings", ""}};
}

object peer_json(Peers::Id id, const Peers::Peer& peer, uint64_t now_s, Instant now) {
  const auto ago = [&](Instant then) { return now_s - static_cast<uint64_t>((now - then) / std::chrono::seconds(1)); };
  const Version version = peer.version.value_or(Version{});
  object json{{"id", id},
              {"addr", peer.address.to_string()},
              {"network", "ipv4"},
              {"services", services_hex(version.services)},
              {"servicesnames", service_names(version.services)},
              {"relaytxes", version.wants_transactions},
              {"lastsend", ago(peer.heard)},
              {"lastrecv", ago(peer.heard)},
              {"bytessent", peer.bytes_sent},
              {"bytesrecv", peer.bytes_received},
              {"conntime", ago(peer.since)},
              {"timeoffset", 0},
              {"version", version.protocol},
              {"subver", to_utf8(version.agent)},
              {"inbound", peer.is_inbound},
              {"startingheight", version.height},
              {"minfeefilter", amount(static_cast<int64_t>(peer.fee_filter))},
              {"connection_type", peer.is_inbound ? "inbound" : "manual"},
              {"transport_protocol_type", "v1"}};
  if (peer.ping_time > Duration{0}) json["pingtime"] = std::chrono::duration<double>(peer.ping_time).count();
  return json;
}

Outcome<Json> get_peers(const Call& call) {
  array json;
  for (const auto& [id, peer] : call.node.peers().all()) {
    json.push_back(peer_json(id, peer, call.chain().now_s(), call.node.now()));
  }
  return json;
}

Outcome<Json> get_connection_count(const Call& call) { return call.node.peers().all().size(); }

Outcome<Json> add_node(const Call& call) {
  TRY(const std::string text, call.params.text(0));
  TRY(const std::string command, call.params.text(1));
  TRY(const Address address, parse_address(text));
  TRY(std::ignore, call.params.unset(2, "v2transport"));
  if (command == "onetry") {
    call.node.connections().connect_once(address);
  } else if (command == "add") {
    if (const Status added = call.node.connections().add(address); !added)
      return refuse(Code::node_exists, "{}", added.error().message);
  } else if (command == "remove") {
    const Status removed = call.node.connections().remove(address);
    if (!removed) return refuse(Code::node_not_added, "{}", removed.error().message);
  } else {
    return refuse(Code::misc, "the command is add, remove or onetry, and not '{}'", command);
  }
  return nullptr;
}

Outcome<Json> get_added(const Call& call) {
  std::optional<Address> only;
  if (call.params.find(0) != nullptr) {
    TRY(const std::string text, call.params.text(0));
    TRY(only, parse_address(text));
  }
  array json;
  for (const Address& address : call.node.connections().added()) {
    if (only && address != *only) continue;
    const auto is_it = [&](const auto& peer) { return peer.second.address == address && peer.second.is_ready; };
    const bool is_connected = std::ranges::any_of(call.node.peers().all(), is_it);
    array addresses;
    if (is_connected) addresses.push_back({{"address", address.to_string()}, {"connected", "outbound"}});
    json.push_back(
        {{"addednode", address.to_string()}, {"connected", is_connected}, {"addresses", std::move(addresses)}});
  }
  if (only && json.empty()) return refuse(Code::node_not_added, "Error: Node has not been added.");
  return json;
}

Outcome<Json> disconnect_node(const Call& call) {
  Status dropped;
  if (call.params.find(1) != nullptr) {
    TRY(const int64_t id, call.params.number(1));
    dropped = call.node.disconnect(static_cast<Peers::Id>(id));
  } else {
    TRY(const std::string text, call.params.text(0));
    TRY(const Address address, parse_address(text));
    dropped = call.node.disconnect(address);
  }
  return dropped ? Outcome<Json>(nullptr) : refuse(Code::not_connected, "{}", dropped.error().message);
}

Outcome<Json> set_network_active(const Call& call) {
  TRY(const bool is_active, call.params.flag_or(0, true));
  call.node.connections().cut_off(!is_active);
  return is_active;
}

Outcome<Json> get_notifications(const Call& call) {
  array json;
  for (const std::string_view topic : Notifications::topics) {
    if (const auto& address = call.publisher.address_of(topic)) {
      json.push_back({{"type", fmt::format("pub{}", topic)},
                      {"address", "tcp://" + address->to_string()},
                      {"hwm", Publisher::waiting_max}});
    }
  }
  return json;
}

Outcome<Json> ping_peers(const Call& call) {
  call.node.ping_peers();
  return nullptr;
}

Outcome<Json> get_uptime(const Call& call) { return call.node.uptime() / std::chrono::seconds(1); }

Outcome<Json> stop(const Call&) {
  return refuse(Code::misc, "this node serves more than Bitcoin: stop it as a node of its cluster");
}

constexpr Method network_method_table[] = {
    {.name = "addnode", .parameters = "node command v2transport?", .run = add_node},
    {.name = "disconnectnode", .parameters = "address? nodeid?", .run = disconnect_node},
    {.name = "getaddednodeinfo", .parameters = "node?", .run = get_added},
    {.name = "getconnectioncount", .parameters = "", .run = get_connection_count},
    {.name = "getnetworkinfo", .parameters = "", .run = get_network_info},
    {.name = "getpeerinfo", .parameters = "", .run = get_peers},
    {.name = "getzmqnotifications", .parameters = "", .run = get_notifications},
    {.name = "ping", .parameters = "", .run = ping_peers},
    {.name = "setnetworkactive", .parameters = "state", .run = set_network_active},
    {.name = "stop", .parameters = "wait?", .run = stop},
    {.name = "uptime", .parameters = "", .run = get_uptime},
};

}  // namespace

std::span<const Method> network_methods() { return network_method_table; }

}  // namespace asterism::bitcoin::rpc
