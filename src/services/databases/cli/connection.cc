#include "services/databases/cli/connection.h"

#include <fmt/ranges.h>

#include <boost/json.hpp>

#include "engine/base/ascii.h"
#include "front/command/ask_nodes.h"
#include "front/command/node_tls.h"
#include "front/command/open_cluster.h"
#include "front/command/printable.h"
#include "front/command/server_tls.h"
#include "services/databases/server/scripts.h"

namespace asterism::databases {

namespace {

constexpr std::string_view conninfo_spaces = " \t\r\n", conninfo_letters = "abcdefghijklmnopqrstuvwxyz_";
constexpr const char* primary_port = "postgresql";
constexpr const char* debian_authorities = "/etc/ssl/certs/ca-certificates.crt";

bool is_postgres_url(std::string_view text) {
  return text.starts_with("postgres://") || text.starts_with("postgresql://");
}

void add_parameter(std::string& text, std::string_view name, std::string_view value) {
  if (is_postgres_url(text)) {
    text += fmt::format("{}{}={}", text.contains('?') ? '&' : '?', percent_encode(name), percent_encode(value));
    return;
  }
  text += fmt::format(" {}='", name);
  for (const char each : value) {
    if (each == '\'' || each == '\\') text += '\\';
    text += each;
  }
  text += '\'';
}

Status take_parameter(Connection& connection, std::string_view name, std::string value) {
  if (name == "sslpassword")
    return fail(ErrorCode::invalid_argument, "sslpassword would be visible in arguments: put it into a service file");
  if (name == "password")
    connection.password = std::move(value);
  else if (name == "dbname")
    connection.database = std::move(value);
  else
    add_parameter(connection.text, name, value);
  return {};
}

void skip_conninfo_spaces(std::string_view& rest) {
  rest.remove_prefix(std::min(rest.size(), rest.find_first_not_of(conninfo_spaces)));
}

std::optional<std::string> take_conninfo_name(std::string_view& rest) {
  skip_conninfo_spaces(rest);
  std::string name(rest.substr(0, rest.find_first_not_of(conninfo_letters)));
  rest.remove_prefix(name.size());
  skip_conninfo_spaces(rest);
  if (name.empty() || !rest.starts_with('=')) return std::nullopt;
  rest.remove_prefix(1);
  return name;
}

std::optional<std::string> take_conninfo_value(std::string_view& rest) {
  skip_conninfo_spaces(rest);
  const bool is_quoted = rest.starts_with('\'');
  if (is_quoted) rest.remove_prefix(1);
  std::string value;
  while (!rest.empty() && !(is_quoted ? rest[0] == '\'' : conninfo_spaces.contains(rest[0]))) {
    if (rest[0] == '\\' && rest.size() > 1) rest.remove_prefix(1);
    value += rest[0];
    rest.remove_prefix(1);
  }
  if (is_quoted && rest.empty()) return std::nullopt;
  if (is_quoted) rest.remove_prefix(1);
  skip_conninfo_spaces(rest);
  return value;
}

Result<Connection> parse_conninfo(std::string_view rest) {
  Connection connection;
  while (!rest.empty()) {
    const std::optional<std::string> name = take_conninfo_name(rest);
    const std::optional<std::string> value = take_conninfo_value(rest);
    if (!name || !value)
      return fail(ErrorCode::invalid_argument,
                  "name the server as postgres://USER@HOST/DATABASE or as \"host=HOST user=USER dbname=DATABASE\"");
    TRY_STATUS(take_parameter(connection, *name, *value));
  }
  return connection;
}

Result<Connection> parse_postgres_url(std::string_view rest) {
  const auto malformed = fail(ErrorCode::invalid_argument,
                              "the URL is malformed: in its names and password, write / ? @ % as %2F %3F %40 %25");
  const auto decoded = [&](std::string_view part) -> Result<std::string> {
    const Result<std::string> text = percent_decode(part, false);
    return text ? text : malformed;
  };
  const std::string_view scheme = rest.substr(0, rest.find("//") + 2);
  rest.remove_prefix(scheme.size());
  std::string_view path = take_until(rest, '?');
  std::string_view hosts = take_until(path, '/');
  if (path.contains('@')) return malformed;
  const size_t at = hosts.rfind('@');
  std::string_view login = at == hosts.npos ? "" : hosts.substr(0, at);
  if (at != hosts.npos) hosts.remove_prefix(at + 1);

  Connection connection{.text = fmt::format("{}{}/", scheme, hosts)};
  TRY(const std::string user, decoded(take_until(login, ':')));
  if (!user.empty()) add_parameter(connection.text, "user", user);
  TRY(connection.password, decoded(login));
  TRY(connection.database, decoded(path));
  while (!rest.empty()) {
    std::string_view parameter = take_until(rest, '&');
    if (!parameter.contains('=')) return malformed;
    TRY(const std::string name, decoded(take_until(parameter, '=')));
    if (name.find_first_not_of(conninfo_letters) != name.npos) return malformed;
    TRY(std::string value, decoded(parameter));
    TRY_STATUS(take_parameter(connection, name, std::move(value)));
  }
  return connection;
}

std::vector<std::string> password_line_fields(std::string_view line) {
  std::vector<std::string> fields(1);
  for (size_t at = 0; at < line.size(); ++at) {
    if (line[at] == ':') {
      fields.emplace_back();
      continue;
    }
    if (line[at] == '\\' && at + 1 < line.size()) ++at;
    fields.back() += line[at];
  }
  return fields;
}

/// Trusts what asking_tls() trusts, as far as libpq can: it cannot trust a certificate without its authority.
void add_cluster_tls(std::string& text, const NodeConfig& node) {
  if (is_remote(node) ? !server_has_tls() : !node.tls.enabled()) return add_parameter(text, "sslmode", "disable");
  TlsOptions tls;
  tls.authorities = tls_file(node, node.tls.nodes);
  tls.check_address = false;
  if (is_remote(node)) {
    tls = server_tls_options();
  } else if (node.tls.client != "off") {
    tls.certificate = tls_file(node, node.tls.certificate);
    tls.key = tls_file(node, node.tls.key);
  }
  if (tls.system_authorities) tls.authorities = debian_authorities;
  const char* verifying = tls.check_address ? "verify-full" : "verify-ca";
  add_parameter(text, "sslmode", tls.authorities.empty() ? "require" : verifying);
  add_parameter(text, "sslrootcert", tls.authorities);
  add_parameter(text, "sslcert", tls.certificate);
  add_parameter(text, "sslkey", tls.key);
}

/// Another PostgreSQL may listen on the port of a node that could not open it.
Result<std::vector<NodeConfig>> nodes_with_port(RealCore& core, const std::string& data) {
  constexpr const char* when_off = "do not serve databases: see asterism status";
  TRY(OpenedService service, open_service(core, data, primary_port, when_off));
  TRY(const std::vector<NodeAnswer> answers, ask_status(data));
  const boost::json::object* status = freshest(answers);
  if (status == nullptr) return fail(ErrorCode::unavailable, "{}", no_node_runs(data));
  for (const boost::json::object& member : objects_in(*status, "nodes")) {
    if (find_member(member, "ports.http") == nullptr || find_member(member, "ports.postgresql") != nullptr) continue;
    std::erase_if(service.nodes, [&](const NodeConfig& node) { return node.name == text_member(member, "name"); });
  }
  if (service.nodes.empty()) return fail(ErrorCode::unavailable, "the nodes {} {}", cluster_place(data), when_off);
  return std::move(service.nodes);
}

}  // namespace

Connection Connection::to(std::string other_database) const {
  Connection other = *this;
  other.database = std::move(other_database);
  return other;
}

void Connection::add(std::string_view name, std::string_view value) { add_parameter(text, name, value); }

std::string Connection::argument() const {
  std::string whole = text;
  if (!database.empty()) add_parameter(whole, "dbname", database);
  return "--dbname=" + whole;
}

bool names_server(std::string_view text) { return text.contains("://") || take_conninfo_name(text).has_value(); }

Result<Connection> parse_connection(std::string_view text) {
  return is_postgres_url(text) ? parse_postgres_url(text) : parse_conninfo(text);
}

std::string password_in_file(std::string_view text, const LoginPlace& place) {
  enum Field : uint8_t { host, port, database, user, password };
  while (!text.empty()) {
    const std::vector<std::string> fields = password_line_fields(without_line_end(take_until(text, '\n')));
    if (fields.size() <= password) continue;
    const auto fits = [&](Field field, std::string_view value) {
      return fields[field] == "*" || fields[field] == value;
    };
    const bool fits_host = fits(host, place.host) || (place.host.starts_with('/') && fits(host, "localhost"));
    if (fits_host && fits(port, place.port) && fits(database, place.database) && fits(user, place.user))
      return fields[password];
  }
  return "";
}

Result<ClusterPort> open_cluster_port(RealCore& core, const ClusterAccess& access) {
  TRY(const std::vector<NodeConfig> nodes, nodes_with_port(core, access.data));
  TRY(const Login login, choose_login(nodes.front(), access.data, access.user, access.password_file));
  std::vector<std::string> hosts;
  std::vector<uint16_t> ports;
  for (const NodeConfig& node : nodes) {
    const Address address = node.service_address(primary_port);
    hosts.push_back(address.host);
    ports.push_back(address.port);
  }
  Connection connection{.text = "", .database = common_name, .password = login.password, .is_cluster = true};
  add_parameter(connection.text, "host", fmt::format("{}", fmt::join(hosts, ",")));
  add_parameter(connection.text, "port", fmt::format("{}", fmt::join(ports, ",")));
  add_parameter(connection.text, "user", login.user.empty() ? common_name : login.user);
  add_parameter(connection.text, "connect_timeout", std::to_string(access.connect_limit / 1s));
  add_cluster_tls(connection.text, nodes.front());
  return ClusterPort{.connection = std::move(connection), .user = login.user};
}

}  // namespace asterism::databases
