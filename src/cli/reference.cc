// asterism reference: the settings of node.toml as JSON, from which cmake/reference writes pages of the manual. The
// command is hidden, and its format is no promise.
#include <CLI/CLI.hpp>
#include <boost/json.hpp>

#include "cli/commands.h"
#include "front/command/output.h"
#include "front/config/further_nodes.h"

namespace asterism {
namespace {

/// The settings that no service declares. tests/house/test_reference.py compares their names with the parser's.
boost::json::array describe_node_settings() {
  const NodeConfig standard;
  const std::string required = "required", flag = "true, false", name = "1 to 64 of a-z 0-9 -";
  const std::string place = "1 to 64 of A-Z a-z 0-9 - _";
  const auto from_one_to = [](uint32_t most) { return fmt::format("1 to {}", most); };
  boost::json::array settings;
  const auto add = [&](const char* key, const std::string& values, const auto& otherwise, const char* help) {
    settings.push_back({{"name", key}, {"values", values}, {"default", fmt::to_string(otherwise)}, {"help", help}});
  };
  add("node_id", from_one_to(UINT32_MAX), required,
      "Unique, never changed and never used again. A node that joins has at most 32 more than the next free id");
  add("name", name, required, "The node's name: unique, and never changed");
  add("cluster_name", name, required, "The same on every node");
  add("address", "an IP address", required, "Where all ports listen, and what clients and other nodes are told");
  add("advertise", "a host", "", "The host whose ports are forwarded here; clients' ports then listen on 0.0.0.0");
  add("http_port", from_one_to(UINT16_MAX), required, "The port of the console, the commands and the metrics");
  add("rpc_port", from_one_to(UINT16_MAX), required, "The port for other nodes");
  add("log_level", "debug, info, warning, error", required, "The least level that the node logs");
  add("cores", from_one_to(cores_max), standard.cores,
      "How many nodes the machine runs, all with these settings. It can only be raised");
  add("memory_mib", fmt::format("{} to {}", least_memory_mib, most_memory_mib), standard.memory_mib,
      "The memory budget of each node");
  add("datacenter", place, standard.place.datacenter, "The node's datacenter; fixed once the node is a member");
  add("rack", place, standard.place.rack, "The node's rack; fixed once the node is a member");
  add("witness", flag, standard.place.is_witness,
      "Whether the node holds only the metadata of a stretched cluster; fixed once it is a member");
  add("stretched", flag, standard.stretched, "Whether the founding nodes make a stretched cluster; ignored afterwards");
  add("authentication", flag, standard.authentication, "Whether clients must log in; the same on every node");
  add("admin", "text", "", "The password verifier of the first superuser; ignored once a superuser can log in");
  add("insecure", flag, standard.insecure, "Whether an address beyond loopback may be served without logins or TLS");
  add("most_feature_level", "a feature level", "", "The cluster's feature level does not rise beyond this one");
  add("joined", flag, standard.joined, "Commands write it for a node that joined an existing cluster");
  add("tls.certificate", "a PEM file", required, "This node's certificate, for clients, HTTP and other nodes");
  add("tls.key", "a PEM file", required, "The key of that certificate");
  add("tls.ca", "a PEM file", "", "The authority that signs the certificates of clients");
  add("tls.client", "off, optional, required", standard.tls.client, "Whether clients present a certificate");
  add("tls.nodes", "a PEM file", "",
      "The authority that signs the nodes' certificates and nothing else. Without it, nodes talk without TLS");
  add("member.id", from_one_to(UINT32_MAX), required, "The member's node_id");
  add("member.name", name, required, "The member's name");
  add("member.address", "an IP address or a host name", required,
      "Where the member is looked for. A name is looked up for each connection. This node's own entry has `address`");
  add("member.rpc_port", from_one_to(UINT16_MAX), required, "The member's port for other nodes");
  add("member.datacenter", place, standard.place.datacenter, "The member's datacenter");
  add("member.rack", place, standard.place.rack, "The member's rack");
  add("member.machine", from_one_to(UINT32_MAX), "", "Commands write it for a further core: its first node's id");
  return settings;
}

std::string values_of_setting(const ServiceSetting& setting) {
  if (setting.type == ServiceSetting::Type::flag) return "true, false";
  if (setting.type == ServiceSetting::Type::text)
    return setting.choices.empty() ? "text" : fmt::to_string(fmt::join(setting.choices, ", "));
  if (setting.most == INT64_MAX) return fmt::format("{} or more", setting.least);
  return fmt::format("{} to {}", setting.least, setting.most);
}

boost::json::object describe_setting(const ServiceSetting& setting) {
  return {{"name", std::string(setting.name)},
          {"option", std::string(setting.option)},
          {"values", values_of_setting(setting)},
          {"default", std::string(setting.standard)},
          {"help", std::string(setting.help)}};
}

boost::json::object describe_port(const ServicePort& port) {
  constexpr const char* transports[] = {"TCP", "UDP", "TCP and UDP"};
  boost::json::object described{{"name", std::string(port.name)},
                                {"option", port.option()},
                                {"default", port.standard},
                                {"clients", std::string(port.clients)},
                                {"transport", transports[static_cast<size_t>(port.transport)]},
                                {"plain", port.plain},
                                {"is_added", port.is_added},
                                {"may_be_taken", port.may_be_taken},
                                {"is_dealt", port.is_dealt},
                                {"place_on_core", port.place_on_core}};
  if (port.secret != nullptr) described["secret"] = std::string(port.secret->name);
  if (port.setting != nullptr) {
    described["with_option"] = std::string(port.setting->option);
    described["default_with_option"] = port.standard_with_setting;
  }
  return described;
}

Status print_reference() {
  boost::json::array services;
  for (const ServiceDescriptor& service : all_services()) {
    boost::json::array ports, settings;
    for (const ServicePort& port : service.ports) ports.push_back(describe_port(port));
    for (const ServiceSetting* setting : service.settings) settings.push_back(describe_setting(*setting));
    services.push_back({{"name", std::string(service.name)}, {"ports", ports}, {"settings", settings}});
  }
  const NodeConfig standard;
  const boost::json::object reference{{"http_port", standard.http_port},
                                      {"rpc_port", standard.rpc_port},
                                      {"second_core_port", first_port_of_core(standard.rpc_port, 2)},
                                      {"last_core_port", first_port_of_core(standard.rpc_port, cores_max + 1) - 1},
                                      {"node_settings", describe_node_settings()},
                                      {"services", services}};
  print_line(boost::json::serialize(reference));
  return {};
}

}  // namespace

void add_reference(CLI::App& app, Chosen& chosen) {
  CLI::App* command = app.add_subcommand("reference", "Print the settings of node.toml as JSON, for the manual");
  command->group("");
  when_chosen(*command, chosen, print_reference);
}

}  // namespace asterism
