#include "front/config/node_config.h"

#include <algorithm>
#include <map>
#include <set>
#include <sstream>

#include "engine/base/ascii.h"
#include "engine/ports/loopback.h"
#include "front/access/scram.h"
#include "front/config/further_nodes.h"

#define TOML_EXCEPTIONS 0
#include <toml++/toml.h>

#include "engine/base/parse_as.h"

namespace asterism {
namespace {

constexpr size_t max_members = 1000;

bool is_name(std::string_view name) {
  return !name.empty() && name.size() <= 64 &&
         std::ranges::all_of(name, [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-'; });
}

/// Datacenters are names in replication settings too, where drivers and people use capitals and underscores.
bool is_place_name(std::string_view name) {
  return !name.empty() && name.size() <= 64 &&
         std::ranges::all_of(name, [](char c) { return is_alphanumeric(c) || c == '-' || c == '_'; });
}

bool is_address(std::string_view address) {
  return !address.empty() && address.size() <= 45 && std::ranges::all_of(address, [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f') || c == '.' || c == ':';
  });
}

bool is_address_or_name(std::string_view host) {
  const auto is_allowed = [](unsigned char c) { return std::isalnum(c) || c == '.' || c == '-' || c == '_'; };
  return is_address(host) || (!host.empty() && host.size() <= 253 && std::ranges::all_of(host, is_allowed));
}

/// Reads the settings of one table and remembers which ones it was asked for.
class TableReader {
 public:
  explicit TableReader(const toml::table& table) : table_(table) {}

  Result<std::string> text(std::string_view key) {
    TRY(const toml::node* node, find(key));
    if (auto value = node->value_exact<std::string>()) return *value;
    return fail(ErrorCode::invalid_argument, "node.toml line {}: {} must be a text", line(*node), key);
  }
  Result<std::string> text_or(std::string_view key, const std::string& otherwise) {
    known_.emplace(key);
    return table_.contains(key) ? text(key) : Result<std::string>(otherwise);
  }
  Result<uint32_t> number(std::string_view key, uint32_t most) {
    TRY(const toml::node* node, find(key));
    auto value = node->value_exact<int64_t>();
    if (value && *value >= 1 && *value <= most) return static_cast<uint32_t>(*value);
    return fail(ErrorCode::invalid_argument, "node.toml line {}: {} must be a number from 1 to {}", line(*node), key,
                most);
  }
  Result<uint32_t> number_or(std::string_view key, uint32_t most, uint32_t otherwise) {
    known_.emplace(key);
    return table_.contains(key) ? number(key, most) : Result<uint32_t>(otherwise);
  }
  Result<bool> flag_or(std::string_view key, bool otherwise) {
    known_.emplace(key);
    const toml::node* node = table_.get(key);
    if (node == nullptr) return otherwise;
    if (auto value = node->value_exact<bool>()) return *value;
    return fail(ErrorCode::invalid_argument, "node.toml line {}: {} must be true or false", line(*node), key);
  }
  Result<uint16_t> port(std::string_view key) {
    TRY(uint32_t value, number(key, UINT16_MAX));
    return static_cast<uint16_t>(value);
  }
  Result<std::optional<uint64_t>> count_if_any(std::string_view key) {
    known_.emplace(key);
    const toml::node* node = table_.get(key);
    if (node == nullptr) return std::nullopt;
    const auto value = node->value_exact<int64_t>();
    if (value && *value >= 0) return static_cast<uint64_t>(*value);
    return fail(ErrorCode::invalid_argument, "node.toml line {}: {} must be a number, and not below 0", line(*node),
                key);
  }
  /// 0 where the service is off.
  Result<uint16_t> service_port(std::string_view key, uint16_t otherwise) {
    known_.emplace(key);
    const toml::node* node = table_.get(key);
    if (node == nullptr) return otherwise;
    const auto value = node->value_exact<int64_t>();
    if (value && *value >= 0 && *value <= UINT16_MAX) return static_cast<uint16_t>(*value);
    return fail(ErrorCode::invalid_argument, "node.toml line {}: {} must be a port, or 0 for none", line(*node), key);
  }
  const toml::table* table(std::string_view key) {
    known_.emplace(key);
    const toml::node* node = table_.get(key);
    return node == nullptr ? nullptr : node->as_table();
  }
  Result<const toml::array*> tables(std::string_view key) {
    TRY(const toml::node* node, find(key));
    const toml::array* array = node->as_array();
    if (array && array->is_homogeneous(toml::node_type::table) && array->size() <= max_members) return array;
    return fail(ErrorCode::invalid_argument, "node.toml line {}: {} must be 1 to {} tables", line(*node), key,
                max_members);
  }
  Status no_others() const {
    for (auto&& [key, node] : table_)
      if (!known_.contains(key.str()) && !turns_off_what_is_lacking(key.str(), node))
        return fail(ErrorCode::invalid_argument, "node.toml line {}: unknown setting {}{}{}", line(node), key.str(),
                    lacking_services_hint(), lacking_services().empty() ? "" : ", or delete their settings");
    return {};
  }

 private:
  /// As a program with more services writes them for --services.
  static bool turns_off_what_is_lacking(std::string_view key, const toml::node& node) {
    if (lacking_services().empty()) return false;
    if (key.ends_with("_port")) return node.value_exact<int64_t>() == 0;
    return key.starts_with("serve_") && node.value_exact<bool>() == false;
  }
  static uint32_t line(const toml::node& node) { return node.source().begin.line; }
  Result<const toml::node*> find(std::string_view key) {
    known_.emplace(key);
    if (const toml::node* node = table_.get(key)) return node;
    return fail(ErrorCode::invalid_argument, "node.toml: the setting {} is missing", key);
  }

  const toml::table& table_;
  std::set<std::string, std::less<>> known_;
};

Result<NodePlace> read_place(TableReader& in) {
  NodePlace place;
  TRY(place.datacenter, in.text_or("datacenter", default_place.datacenter));
  TRY(place.rack, in.text_or("rack", default_place.rack));
  TRY(place.is_witness, in.flag_or("witness", false));
  return place;
}

Result<TlsConfig> read_tls(const toml::table* table) {
  TlsConfig tls;
  if (table == nullptr) return tls;
  TableReader in(*table);
  TRY(tls.certificate, in.text("certificate"));
  TRY(tls.key, in.text("key"));
  TRY(tls.ca, in.text_or("ca", tls.ca));
  TRY(tls.client, in.text_or("client", tls.client));
  TRY(tls.nodes, in.text_or("nodes", tls.nodes));
  TRY_STATUS(in.no_others());
  return tls;
}

std::string format_tls(const TlsConfig& tls) {
  if (!tls.enabled()) return {};
  return fmt::format("\n[tls]\ncertificate = \"{}\"\nkey = \"{}\"\nca = \"{}\"\nclient = \"{}\"\nnodes = \"{}\"\n",
                     tls.certificate, tls.key, tls.ca, tls.client, tls.nodes);
}

/// A path that TOML needs not escape.
bool is_path(std::string_view path) {
  return path.size() <= 4096 && std::ranges::none_of(path, [](char c) {
           return static_cast<unsigned char>(c) < 0x20 || c == 0x7f || c == '"' || c == '\\';
         });
}

Status check_tls(const TlsConfig& tls) {
  if (tls.client != "off" && tls.client != "optional" && tls.client != "required")
    return fail(ErrorCode::invalid_argument, "tls.client '{}' must be off, optional or required", tls.client);
  if (!is_path(tls.certificate) || !is_path(tls.key) || !is_path(tls.ca) || !is_path(tls.nodes))
    return fail(ErrorCode::invalid_argument,
                "paths in [tls] must be without quotes, backslashes and control characters");
  if (tls.certificate.empty() != tls.key.empty())
    return fail(ErrorCode::invalid_argument, "tls.certificate and tls.key belong together");
  if (!tls.nodes.empty() && !tls.enabled())
    return fail(ErrorCode::invalid_argument, "tls.nodes needs tls.certificate and tls.key");
  if (tls.client != "off" && tls.ca.empty())
    return fail(ErrorCode::invalid_argument, "tls.client = \"{}\" needs tls.ca, which signed them", tls.client);
  return {};
}

std::string format_place(const NodePlace& place) {
  return fmt::format("datacenter = \"{}\"\nrack = \"{}\"\n{}", place.datacenter, place.rack,
                     place.is_witness ? "witness = true\n" : "");
}

/// "host" or "host:port", where a name may be the host. An IPv6 address with a port is in brackets.
Result<Address> read_advertised(std::string_view setting, std::string_view text) {
  Address address = Address::parse(text, 0).value_or(Address());
  const auto allowed = [](unsigned char c) { return std::isalnum(c) || c == '.' || c == '-' || c == '_' || c == ':'; };
  if (!address.host.empty() && address.host.size() <= 255 && std::ranges::all_of(address.host, allowed)) return address;
  return fail(ErrorCode::invalid_argument, "node.toml: {} '{}' must be an address or a name, with or without a port",
              setting, text);
}

/// What node.toml means where it does not name the port.
uint16_t unwritten_number(const ServicePort& port) { return port.is_added ? 0 : port.standard; }

/// A port that was not chosen is off if one of the node's required ports has its number.
Result<NodeConfig::Faces> read_faces(TableReader& in, std::set<uint16_t> taken) {
  NodeConfig::Faces faces;
  for (const auto& [service, port] : all_ports()) {
    NodeConfig::ServiceFace& face = faces[port.name];
    const std::string port_key = fmt::format("{}_port", port.name), address_key = fmt::format("{}_address", port.name);
    if (service.required) {
      TRY(face.port, in.port(port_key));
      taken.insert(face.port);
      continue;
    }
    TRY(face.port, in.service_port(port_key, taken.contains(port.standard) ? uint16_t{0} : unwritten_number(port)));
    TRY(const std::string advertised, in.text_or(address_key, ""));
    if (advertised.empty()) continue;
    TRY(face.advertised, read_advertised(address_key, advertised));
  }
  return faces;
}

Result<ServiceSettings> read_settings(TableReader& in) {
  ServiceSettings settings;
  for (const ServiceSetting* setting : all_settings()) {
    if (setting->type == ServiceSetting::Type::number) {
      TRY(const auto number, in.count_if_any(setting->name));
      if (number) settings.set(*setting, std::to_string(*number));
    } else if (setting->type == ServiceSetting::Type::flag) {
      TRY(const bool flag, in.flag_or(setting->name, setting->standard == "true"));
      settings.set(*setting, fmt::to_string(flag));
    } else {
      TRY(const std::string text, in.text_or(setting->name, std::string(setting->standard)));
      settings.set(*setting, text);
    }
  }
  return settings;
}

/// Defaults are left out, since the last release, and a program with fewer services, reject settings that they lack.
std::string format_services(const NodeConfig& config) {
  std::string text;
  for (const auto& [service, port] : all_ports()) {
    const auto& [number, advertised] = config.faces.at(port.name);
    if (service.required || number != unwritten_number(port)) text += fmt::format("{}_port = {}\n", port.name, number);
    if (!advertised.host.empty())
      text += fmt::format("{}_address = \"{}\"\n", port.name,
                          advertised.port != 0 ? advertised.to_string() : advertised.host);
  }
  for (const std::string_view service : config.off) text += fmt::format("serve_{} = false\n", service);
  for (const ServiceSetting* setting : all_settings()) {
    if (!config.settings.is_set(*setting)) continue;
    std::ostringstream value;
    if (setting->type != ServiceSetting::Type::text)
      value << config.settings.text(*setting);
    else
      value << toml::toml_formatter(toml::value<std::string>(config.settings.text(*setting)),
                                    toml::format_flags::allow_unicode_strings);
    text += fmt::format("{} = {}\n", setting->name, value.str());
  }
  return text;
}

Result<MemberConfig> read_member(const toml::table& table) {
  TableReader in(table);
  MemberConfig member;
  TRY(member.id.value, in.number("id", UINT32_MAX));
  TRY(member.name, in.text("name"));
  TRY(member.address, in.text("address"));
  TRY(member.rpc_port, in.port("rpc_port"));
  TRY(member.place, read_place(in));
  TRY(member.place.machine.value, in.number_or("machine", UINT32_MAX, 0));
  TRY_STATUS(in.no_others());
  return member;
}

}  // namespace

Address NodeConfig::http() const {
  const bool open = !authentication || insecure || is_loopback(address);
  return {open ? address : "127.0.0.1", http_port};
}

NodeConfig::Faces NodeConfig::standard_faces() {
  Faces faces;
  for (const auto& [service, port] : all_ports()) faces[port.name].port = port.standard;
  return faces;
}

Address NodeConfig::service_address(std::string_view port) const {
  if (place.is_witness) return {address, 0};
  const ServiceFace& face = faces.at(port);
  const auto is_plain = [&](const DeclaredPort& each) { return each.port.name == port && each.port.plain; };
  const bool may_serve =
      insecure || !is_exposed() || !face.advertised.host.empty() || std::ranges::none_of(all_ports(), is_plain);
  const auto is_unprotected = [&](const DeclaredPort& each) {
    return each.port.name == port && lacks_secret(each.port);
  };
  return {address, may_serve && std::ranges::none_of(all_ports(), is_unprotected) ? face.port : uint16_t{0}};
}

Address NodeConfig::advertised(std::string_view port) const {
  const Address& named = faces.at(port).advertised;
  return named.host.empty() ? Address{advertise} : named;
}

bool NodeConfig::is_exposed() const { return !advertise.empty() || !is_loopback(address); }

bool NodeConfig::lacks_secret(const ServicePort& port) const {
  return port.secret != nullptr && !settings.is_set(*port.secret) && (authentication || is_exposed());
}

void NodeConfig::turn_off(const ServiceDescriptor& service) {
  if (service.ports.empty() || is_further()) off.insert(service.name);
  for (const ServicePort& port : service.ports) faces.at(port.name).port = 0;
}

bool NodeConfig::is_off(const ServiceDescriptor& service) const {
  if (service.ports.empty() || is_further()) return off.contains(service.name);
  return std::ranges::all_of(service.ports, [&](const ServicePort& port) { return faces.at(port.name).port == 0; });
}

void NodeConfig::make_witness() {
  place.is_witness = true;
  cores = 1;
  for (const ServiceDescriptor& service : all_services())
    if (!service.required) turn_off(service);
}

static Status check_witness(const NodeConfig& config) {
  NodeConfig witness = config;
  witness.make_witness();
  if (!config.place.is_witness || witness == config) return {};
  return fail(ErrorCode::invalid_argument, "{} is a witness, which has one core and serves no clients", config.name);
}

static Status check_ports(const NodeConfig& config) {
  std::map<uint16_t, std::string_view> taken;
  const auto take = [&](uint16_t port, std::string_view name) -> Status {
    const auto [other, free] = taken.emplace(port, name);
    if (free || port == 0) return {};
    return fail(ErrorCode::invalid_argument, "{}_port and {}_port must differ", other->second, name);
  };
  for (const auto& [service, port] : all_ports()) TRY_STATUS(take(config.faces.at(port.name).port, port.name));
  TRY_STATUS(take(config.http_port, "http"));
  TRY_STATUS(take(config.rpc_port, "rpc"));
  if (config.cores == 1) return {};
  const uint32_t first = first_port_of_core(config.rpc_port, 2);
  const uint32_t last = first_port_of_core(config.rpc_port, config.cores + 1) - 1;
  if (last > UINT16_MAX)
    return fail(ErrorCode::invalid_argument, "{} cores need the ports {} to {}: choose a lower rpc_port", config.cores,
                first, last);
  if (const auto within = taken.lower_bound(static_cast<uint16_t>(first));
      within != taken.end() && within->first <= last)
    return fail(ErrorCode::invalid_argument, "{} cores need the ports {} to {}: choose another {}_port", config.cores,
                first, last, within->second);
  return {};
}

static Status check_cores(const NodeConfig& config) {
  if (config.cores < 1 || config.cores > cores_max)
    return fail(ErrorCode::invalid_argument, "cores {} must be from 1 to {}", config.cores, cores_max);
  if (config.cores == 1) return {};
  if (!config.advertise.empty()) return fail(ErrorCode::invalid_argument, "advertise is for a machine of one core");
  if (const std::string name = further_name(config.name, config.cores); !is_name(name))
    return fail(ErrorCode::invalid_argument, "name '{}' is too long for {} cores: '{}' has more than 64 characters",
                config.name, config.cores, name);
  return {};
}

static Status check_advertise(const NodeConfig& config) {
  if (config.advertise.empty()) return {};
  const auto read = read_advertised("advertise", config.advertise);
  if (!read || read->host != config.advertise || config.advertise == "0.0.0.0")
    return fail(ErrorCode::invalid_argument,
                "advertise '{}' must be the host name or address that clients connect to, without a port",
                config.advertise);
  if (config.seeds.size() > 1 || !is_loopback(config.address))
    return fail(ErrorCode::invalid_argument, "advertise is for a cluster of one node whose address is on loopback");
  return {};
}

Status check_node_config(const NodeConfig& config) {
  auto invalid = [](const std::string& what) { return fail(ErrorCode::invalid_argument, "{}", what); };
  if (!config.id) return invalid("node_id must not be 0");
  if (!is_name(config.name)) return invalid(fmt::format("name '{}' must be 1 to 64 of [a-z0-9-]", config.name));
  if (!is_name(config.cluster_name))
    return invalid(fmt::format("cluster_name '{}' must be 1 to 64 of [a-z0-9-]", config.cluster_name));
  if (!is_address(config.address)) return invalid(fmt::format("address '{}' is not an IP address", config.address));
  if (!is_place_name(config.place.datacenter) || !is_place_name(config.place.rack))
    return invalid(fmt::format("datacenter '{}' and rack '{}' must be 1 to 64 of [A-Za-z0-9_-]",
                               config.place.datacenter, config.place.rack));
  TRY_STATUS(check_cores(config));
  TRY_STATUS(check_witness(config));
  TRY_STATUS(check_ports(config));
  TRY_STATUS(check_advertise(config));
  const auto levels = {"debug", "info", "warning", "error"};
  if (std::ranges::none_of(levels, [&](std::string_view level) { return level == config.log_level; }))
    return invalid(fmt::format("log_level '{}' must be debug, info, warning or error", config.log_level));
  if (config.memory_mib < least_memory_mib || config.memory_mib > most_memory_mib)
    return invalid(
        fmt::format("memory_mib {} must be from {} to {}", config.memory_mib, least_memory_mib, most_memory_mib));
  if (is_below_floor(config.most_feature_level))
    return invalid(fmt::format("most_feature_level {} is too low for this release: delete the line, or set it to {}",
                               config.most_feature_level, floor_feature_level));
  if (!config.admin.empty() && !parse_verifiers(config.admin))
    return invalid("admin must be a password's verifier, as asterism up writes it");
  for (const ServiceSetting* setting : all_settings()) TRY_STATUS(config.settings.check(*setting));
  TRY_STATUS(check_tls(config.tls));
  std::set<NodeId> ids;
  std::set<std::string> names;
  bool has_self = false;
  for (const MemberConfig& member : config.seeds) {
    if (!is_name(member.name) || !is_address_or_name(member.address) || !is_place_name(member.place.datacenter) ||
        !is_place_name(member.place.rack) || !ids.insert(member.id).second || !names.insert(member.name).second)
      return invalid(fmt::format("member '{}' is wrong or there twice", member.name));
    has_self |= member == config.as_member();
  }
  if (!has_self)
    return invalid(
        fmt::format("the members do not contain node '{}' itself, or differ from its settings", config.name));
  return {};
}

Status check_exposure(const NodeConfig& config) {
  if (config.insecure || !config.is_exposed()) return {};
  std::string wrong;
  if (!config.authentication)
    wrong += "\n  Any client there could read and write everything: set authentication = true.";
  if (!config.tls.enabled())
    wrong += "\n  Passwords and data would be readable on their way: add [tls] with certificate and key.";
  if (config.tls.nodes.empty())
    wrong += fmt::format(
        "\n  Any host that reaches {} could speak as a node: add nodes = \"ca.pem\" to [tls], an authority "
        "that signs\n  nothing but nodes.",
        config.rpc().to_string());
  if (wrong.empty()) return {};
  return fail(
      ErrorCode::invalid_argument,
      "{} would listen on {}, which is not a loopback address.{}\n  If all that is as you want it, set insecure "
      "= true in node.toml, or start it with --insecure.",
      config.name, config.advertise.empty() ? config.address : "0.0.0.0", wrong);
}

Result<NodeConfig> parse_node_config(std::string_view text) {
  toml::parse_result parsed = toml::parse(text);
  if (!parsed)
    return fail(ErrorCode::invalid_argument, "node.toml line {}: {}", parsed.error().source().begin.line,
                parsed.error().description());
  TableReader in(parsed.table());
  NodeConfig config;
  TRY(config.id.value, in.number("node_id", UINT32_MAX));
  TRY(config.name, in.text("name"));
  TRY(config.cluster_name, in.text("cluster_name"));
  TRY(config.address, in.text("address"));
  TRY(config.advertise, in.text_or("advertise", ""));
  TRY(config.http_port, in.port("http_port"));
  TRY(config.rpc_port, in.port("rpc_port"));
  TRY(config.faces, read_faces(in, {config.http_port, config.rpc_port}));
  TRY(config.settings, read_settings(in));
  for (const ServiceDescriptor& service : all_services()) {
    if (!service.ports.empty()) continue;
    TRY(const bool served, in.flag_or(fmt::format("serve_{}", service.name), true));
    if (!served) config.turn_off(service);
  }
  TRY(config.log_level, in.text("log_level"));
  TRY(config.memory_mib, in.number_or("memory_mib", most_memory_mib, config.memory_mib));
  TRY(config.cores, in.number_or("cores", cores_max, config.cores));
  TRY(config.place, read_place(in));
  TRY(config.authentication, in.flag_or("authentication", config.authentication));
  TRY(config.admin, in.text_or("admin", config.admin));
  TRY(config.most_feature_level, in.number_or("most_feature_level", newest_feature_level, config.most_feature_level));
  TRY(config.insecure, in.flag_or("insecure", config.insecure));
  TRY(config.tls, read_tls(in.table("tls")));
  TRY(config.joined, in.flag_or("joined", config.joined));
  TRY(config.stretched, in.flag_or("stretched", config.stretched));
  TRY(const toml::array* members, in.tables("member"));
  TRY_STATUS(in.no_others());
  for (const toml::node& member : *members) {
    TRY(MemberConfig read, read_member(*member.as_table()));
    config.seeds.push_back(std::move(read));
  }
  TRY_STATUS(check_node_config(config));
  return config;
}

// Names, places and addresses hold no character that TOML would need escaped: check_node_config sees to it.
std::string format_node_config(const NodeConfig& config) {
  std::string text = "# Written by asterism. Change it while the node is stopped.\n";
  text +=
      fmt::format("node_id = {}\nname = \"{}\"\ncluster_name = \"{}\"\n", config.id, config.name, config.cluster_name);
  text += fmt::format("address = \"{}\"\n{}http_port = {}\nrpc_port = {}\nlog_level = \"{}\"\n", config.address,
                      format_services(config), config.http_port, config.rpc_port, config.log_level);
  if (!config.advertise.empty()) text += fmt::format("advertise = \"{}\"\n", config.advertise);
  text += fmt::format("memory_mib = {}\n", config.memory_mib);
  if (config.cores != 1) text += fmt::format("cores = {}\n", config.cores);
  text += format_place(config.place);
  if (config.authentication) text += "authentication = true\n";
  if (!config.admin.empty()) text += fmt::format("admin = \"{}\"\n", config.admin);
  if (config.insecure) text += "insecure = true\n";
  if (config.most_feature_level != newest_feature_level)
    text += fmt::format("most_feature_level = {}\n", config.most_feature_level);
  if (config.joined) text += "joined = true\n";
  if (config.stretched) text += "stretched = true\n";
  text += format_tls(config.tls);
  for (const MemberConfig& member : config.seeds) {
    text += fmt::format("\n[[member]]\nid = {}\nname = \"{}\"\naddress = \"{}\"\nrpc_port = {}\n{}", member.id,
                        member.name, member.address, member.rpc_port, format_place(member.place));
    if (member.place.machine) text += fmt::format("machine = {}\n", member.place.machine);
  }
  return text;
}

}  // namespace asterism
