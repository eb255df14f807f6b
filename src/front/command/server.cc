#include "front/command/server.h"

#include <boost/json.hpp>
#include <deque>
#include <ranges>
#include <set>

#include "engine/base/base64.h"
#include "engine/ports/loopback.h"
#include "engine/runtime/io.h"
#include "engine/runtime/real/named_network.h"
#include "engine/runtime/real/tls.h"
#include "engine/runtime/timeout.h"
#include "front/command/ask_nodes.h"
#include "front/command/node_tls.h"
#include "front/command/output.h"
#include "front/command/passwords.h"
#include "front/command/run_task.h"
#include "front/command/server_tls.h"
#include "front/http/json_members.h"
#include "front/http/url.h"

namespace asterism {
namespace {

constexpr Duration server_connect_limit = 5s, server_answer_limit = 15s;
/// A server that takes longer to accept a connection is asked again after the others.
constexpr Duration server_first_connect_limit = 1s;
constexpr size_t server_members_max = 1000;

struct ServerAddress {
  Address address;
  std::optional<bool> tls;  // empty if the text has no scheme
  Duration connect_limit = server_first_connect_limit;
};

/// What one server says of its cluster.
struct ServerView {
  std::vector<NodeConfig> members;  // in the order of nodes_to_ask()
  std::set<NodeId> down;
  bool has_majority = true;
};

/// What the process knows of the chosen server.
struct ChosenServer {
  std::optional<Server> given;
  bool tls = false;
  std::optional<Login> login;
  ServerView view;  // without members until a node has answered
};

ChosenServer& chosen_server() {
  static ChosenServer chosen;
  return chosen;
}

Result<ServerAddress> parse_server_address(const std::string& text) {
  const size_t scheme_end = text.find("://");
  const bool has_scheme = scheme_end != std::string::npos;
  std::string authority = has_scheme ? text.substr(scheme_end + 3) : text;
  if (authority.ends_with('/')) authority.pop_back();
  if (std::ranges::count(authority, ':') > 1 && !authority.starts_with('[')) authority = "[" + authority + "]";
  const bool has_port = authority.contains(':') && !authority.ends_with(']');
  if (!has_port) authority += fmt::format(":{}", NodeConfig().http_port);
  const auto url = parse_url((has_scheme ? text.substr(0, scheme_end) : "http") + "://" + authority);
  // The text is not repeated, since it may hold a password.
  if (!url || url->target != "/" || authority.ends_with(':'))
    return fail(ErrorCode::invalid_argument,
                "a server is written as HOST, HOST:PORT or https://HOST:PORT, and several with commas between them");
  return ServerAddress{url->address, has_scheme ? std::optional(url->tls) : std::nullopt};
}

Result<std::vector<ServerAddress>> parse_server_addresses(const std::string& text) {
  const size_t count = static_cast<size_t>(std::ranges::count(text, ',')) + 1;
  if (text.empty() || text.size() > server_text_bytes_max || count > server_addresses_max)
    return fail(ErrorCode::invalid_argument, "name 1 to {} servers, in {} bytes at most", server_addresses_max,
                server_text_bytes_max);
  std::vector<ServerAddress> addresses;
  for (const auto part : std::views::split(text, ',')) {
    TRY(ServerAddress address, parse_server_address(std::string(part.begin(), part.end())));
    addresses.push_back(std::move(address));
  }
  return addresses;
}

Task<Result<Address>> connected_address(Network& network, Address to) {
  CO_TRY(const auto stream, co_await connect(network, to));
  co_return stream->remote_address();
}

/// The IP address at which the host accepts connections.
Task<Result<Address>> reach_server(RealCore& core, ServerAddress to) {
  const auto network = make_named_network(core);
  co_return co_await with_timeout(to.connect_limit, connected_address(*network, to.address));
}

Result<HttpResponse> get_server_status(RealCore& core, const Address& to, HttpHeaders headers = {}) {
  TRY(const auto network, server_network(core));
  HttpCall call{.to = to, .target = "/status", .headers = std::move(headers), .limit = server_answer_limit};
  return *run_task(core, http_call(*network, std::move(call)));
}

/// Asks without a login, and so finds out whether the node speaks TLS and whether it has logins.
Result<HttpResponse> greet_server(RealCore& core, const ServerAddress& server) {
  ChosenServer& chosen = chosen_server();
  chosen.tls = server.tls.value_or(!chosen.given->ca.empty());
  auto response = get_server_status(core, server.address);
  const bool may_have_tls = !response && !chosen.tls && !server.tls && response.error().code != ErrorCode::timeout;
  if (may_have_tls) {
    chosen.tls = true;
    response = get_server_status(core, server.address);
  }
  if (!response && response.error().code == ErrorCode::unauthorized)
    return fail(ErrorCode::unauthorized,
                "{}. Give the cluster's ca.pem with --ca FILE, and name the node as its certificate does",
                response.error().message);
  return response;
}

Result<Login> read_server_login(const Server& server) {
  if (server.user.empty())
    return fail(ErrorCode::unauthorized, "the cluster wants a login: give --user NAME, and --password-file FILE");
  if (server.user.contains(':'))
    return fail(ErrorCode::invalid_argument, "a name with a colon cannot log in over HTTP");
  if (server.password_file.empty() && !server.password_from_input && !is_terminal(0))
    return fail(ErrorCode::invalid_argument, "--user needs --password-file FILE where there is no terminal to ask on");
  auto password = ask_password(server.password_file, "password of " + printable(server.user), false);
  if (!password) return fail(ErrorCode::invalid_argument, "{}", password.error().message);
  return Login{server.user, std::move(*password)};
}

/// `peer`: the IP address of the server.
Result<HttpResponse> log_in_at_server(RealCore& core, const ServerAddress& server, const Address& peer) {
  ChosenServer& chosen = chosen_server();
  // Otherwise whoever is in between could get the password by answering without TLS.
  if (!chosen.tls && !server.tls && !is_loopback(peer.host))
    return fail(ErrorCode::unauthorized,
                "it wants a login and has no TLS. To send the password in clear, write http://{}",
                server.address.to_string());
  if (!chosen.login) {
    TRY(chosen.login, read_server_login(*chosen.given));
  }
  TRY(HttpResponse response, get_server_status(core, server.address, {login_header(*chosen.login)}));
  if (response.status != 401) return response;
  return fail(ErrorCode::unauthorized, "it refused {}: the name or the password is wrong, or the user may not log in",
              printable(chosen.login->user));
}

ServerView view_in_status(const boost::json::object& status, bool has_logins) {
  NodeConfig base;
  base.cluster_name = text_member(status, "cluster");
  base.authentication = has_logins;
  base.insecure = true;  // the ports that a member reports are served on its address
  std::vector<NodeConfig> members, further, down;
  const JsonObjects listed = objects_in(status, "nodes");
  for (const boost::json::object& member : listed | std::views::take(server_members_max)) {
    NodeConfig config = member_config(base, member);
    const bool is_up = flag_member(member, "up");
    if (config.name == text_member(status, "name"))
      members.insert(members.begin(), std::move(config));
    else
      (!is_up ? down : config.is_further() ? further : members).push_back(std::move(config));
  }
  std::ranges::move(further, std::back_inserter(members));
  ServerView view{.members = std::move(members), .down = {}, .has_majority = reaches_majority(status)};
  for (NodeConfig& member : down) {
    view.down.insert(member.id);
    view.members.push_back(std::move(member));
  }
  return view;
}

/// `peer`: the outcome of reach_server().
Result<ServerView> ask_for_members(RealCore& core, const ServerAddress& server, const Result<Address>& peer) {
  if (!peer) return fail(ErrorCode::unavailable, "{}", peer.error().message);
  TRY(HttpResponse response, greet_server(core, server));
  const bool has_logins = response.status == 401;
  if (has_logins) {
    TRY(response, log_in_at_server(core, server, *peer));
  }
  const auto status = parse_json_object(response.body);
  if (response.status != 200 || !status)
    return fail(ErrorCode::unavailable, "it answered with HTTP status {} and without a node's status", response.status);
  ServerView view = view_in_status(*status, has_logins);
  std::vector<NodeConfig>& members = view.members;
  if (members.empty() || text_member(*status, "state") == "left")
    return fail(ErrorCode::unavailable, "it is no member of a cluster");
  // A node with `advertise` reports its loopback address, and is reached at the server's.
  const auto is_advertised = [&](const auto& face) { return face.second.advertised.host == server.address.host; };
  if (members.size() == 1 && is_loopback(members.front().address) &&
      std::ranges::any_of(members.front().faces, is_advertised)) {
    members.front().address = server.address.host;
    members.front().http_port = server.address.port;
  }
  // Behind a tunnel or a proxy, the members' loopback addresses would lead to another cluster, on this machine.
  const NodeConfig& first = members.front();
  const bool has_answered = first.name == text_member(*status, "name");
  const bool is_forwarded = !is_loopback(peer->host) || (has_answered && first.http_port != peer->port);
  if (is_loopback(first.address) && is_forwarded)
    return fail(ErrorCode::invalid_argument, "its cluster listens on {}: run the command on that cluster's machine",
                first.http().to_string());
  if (!has_logins) chosen_server().login.reset();
  return view;
}

/// A server without a majority may be the one that is cut off, so some of the members that it misses are asked.
ServerView find_majority(RealCore& core, ServerView view) {
  constexpr size_t asked_max = 4;
  if (view.has_majority) return view;
  for (const NodeConfig& member :
       std::views::reverse(view.members) | std::views::take(std::min(view.down.size(), asked_max))) {
    const ServerAddress other{.address = member.http(), .tls = server_has_tls()};
    auto better = ask_for_members(core, other, *run_task(core, reach_server(core, other)));
    if (better && better->has_majority) return std::move(*better);
  }
  return view;
}

Result<ServerView> ask_any_server_for_members(const Server& server) {
  TRY(const std::vector<ServerAddress> addresses, parse_server_addresses(server.addresses));
  RealCore core;
  std::string reasons;
  for (std::deque left(addresses.begin(), addresses.end()); !left.empty(); left.pop_front()) {
    const ServerAddress& address = left.front();
    const Result<Address> peer = *run_task(core, reach_server(core, address));
    if (!peer && peer.error().code == ErrorCode::timeout && address.connect_limit < server_connect_limit) {
      left.push_back({.address = address.address, .tls = address.tls, .connect_limit = server_connect_limit});
      continue;
    }
    auto members = ask_for_members(core, address, peer);
    if (members) return find_majority(core, std::move(*members));
    const ErrorCode code = members.error().code;
    const std::string reason = fmt::format("{}: {}", address.address.to_string(), members.error().message);
    if (code == ErrorCode::unauthorized || code == ErrorCode::invalid_argument) return fail(code, "{}", reason);
    reasons += "\n  " + reason;
  }
  return fail(ErrorCode::unavailable, "no node answers at {}{}", server.addresses, reasons);
}

}  // namespace

Status check_server_addresses(const std::string& addresses) {
  TRY(std::ignore, parse_server_addresses(addresses));
  return {};
}

void choose_server(Server server) {
  chosen_server() = {};
  chosen_server().given = std::move(server);
}

bool is_server_chosen() { return chosen_server().given.has_value(); }

Result<std::vector<NodeConfig>> nodes_to_ask(const std::string& data) {
  ChosenServer& chosen = chosen_server();
  if (!chosen.given) {
    TRY(std::vector<NodeConfig> nodes, read_cluster(data));
    if (!nodes.empty()) return with_further_nodes(std::move(nodes));
    return fail(ErrorCode::not_found, "{} holds no cluster: {}, or name one with --server HOST", data,
                where_to_find_cluster(data));
  }
  if (chosen.view.members.empty()) {
    TRY(chosen.view, ask_any_server_for_members(*chosen.given));
  }
  return chosen.view.members;
}

bool is_called_down(const NodeConfig& member) {
  const ServerView& view = chosen_server().view;
  return view.has_majority && view.down.contains(member.id);
}

std::string cluster_place(const std::string& data) {
  return is_server_chosen() ? "at " + chosen_server().given->addresses : "in " + data;
}

NodeConfig member_config(NodeConfig base, const boost::json::object& member) {
  base.id = NodeId{static_cast<uint32_t>(integer_member(member, "id"))};
  base.name = text_member(member, "name");
  base.address = text_member(member, "address");
  base.place = {text_member(member, "datacenter"), text_member(member, "rack")};
  base.place.machine = NodeId{static_cast<uint32_t>(integer_member(member, "machine"))};
  base.place.is_witness = member.contains("witness");
  if (!member.contains("ports")) return base;
  base.http_port = static_cast<uint16_t>(integer_member(member, "ports.http"));
  for (auto& [name, face] : base.faces) {
    const boost::json::object& advertised = object_member(object_member(member, "advertised"), name);
    face = {.port = static_cast<uint16_t>(integer_member(object_member(member, "ports"), name))};
    face.advertised = {text_member(advertised, "host"), static_cast<uint16_t>(integer_member(advertised, "port"))};
  }
  return base;
}

const std::optional<Login>& server_login() { return chosen_server().login; }

Result<Login> choose_login(const NodeConfig& node, std::string_view data, std::string user, const std::string& file) {
  if (server_login() || !node.authentication) return server_login().value_or(Login());
  if (user.empty())
    return fail(ErrorCode::unauthorized, "the cluster in {} wants a login: give --user NAME, and --password-file FILE",
                data);
  TRY(std::string password, ask_password(file, "password of " + printable(user), false));
  return Login{.user = std::move(user), .password = std::move(password)};
}

std::pair<std::string, std::string> login_header(const Login& login) {
  return {"Authorization", "Basic " + to_base64(login.user + ":" + login.password)};
}

bool server_has_tls() { return chosen_server().tls; }

TlsOptions server_tls_options() {
  const Server& server = *chosen_server().given;
  return {.certificate = server.certificate,
          .key = server.key,
          .authorities = server.ca,
          .system_authorities = server.ca.empty()};
}

Result<std::unique_ptr<Network>> server_network(RealCore& core) {
  if (!server_has_tls()) return make_named_network(core);
  return named_tls(core, server_tls_options());
}

}  // namespace asterism
