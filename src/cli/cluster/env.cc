// asterism env: the variables by which programs find a running cluster.
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <boost/json.hpp>
#include <ranges>
#include <set>

#include "cli/cluster/banner.h"
#include "cli/cluster/commands.h"
#include "engine/runtime/real/files.h"
#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "front/command/server_tls.h"

namespace asterism {
namespace {

struct EnvOptions {
  std::string data = default_data_folder;
  bool dotenv = false, json = false, all_nodes = false;
};

using Values = std::map<std::string_view, std::string>;
constexpr std::string_view authority_variable = "ASTERISM_CA_FILE";

/// Port 0 if the node does not serve it.
Address address_for_clients(const NodeConfig& node, std::string_view port) {
  const uint16_t number = node.faces.at(port).port;
  if (number == 0) return {};
  const Address named = node.advertised(port);
  return {named.host.empty() ? node.address : named.host, named.port != 0 ? named.port : number};
}

/// The machines that are up, with the ports that they really serve: where one was taken, another server answers there.
Result<std::vector<NodeConfig>> serving_machines(const std::string& data) {
  TRY(const std::vector<NodeAnswer> answers, ask_status(data));
  const boost::json::object* status = freshest(answers);
  std::vector<NodeConfig> machines;
  if (status == nullptr)
    return fail(ErrorCode::unavailable, "no node {} answers: start the cluster with asterism up", cluster_place(data));
  for (const boost::json::object& member : objects_in(*status, "nodes")) {
    NodeConfig node = member_config(answers.front().config, member);
    if (flag_member(member, "up") && !node.is_further()) machines.push_back(std::move(node));
  }
  if (machines.empty()) return fail(ErrorCode::unavailable, "no node {} serves yet", cluster_place(data));
  return machines;
}

/// The file that clients must trust. Empty without TLS, and for a server that was named without --ca.
std::string authority_of(const NodeConfig& node) {
  if (!is_remote(node)) return node.tls.enabled() ? trusted_file(node) : "";
  const std::string file = server_has_tls() ? server_tls_options().authorities : "";
  return file.empty() ? file : absolute_path(file).value_or(file);
}

void add_variables(Values& values, const ServicePort& port, const std::vector<NodeConfig>& machines, bool all_nodes) {
  std::vector<Address> addresses;
  for (const NodeConfig& node : machines)
    if (Address address = address_for_clients(node, port.name); address.port != 0)
      addresses.push_back(std::move(address));
  if (addresses.empty()) return;
  const std::string all = fmt::to_string(fmt::join(addresses | std::views::transform(&Address::to_string), ","));
  const NodeConfig& first = machines.front();
  const bool has_tls = is_remote(first) ? server_has_tls() : first.tls.enabled();
  const std::string authority = authority_of(first);
  for (const PortVariable& variable : port.variables) {
    if (variable.value.empty()) continue;
    if (variable.when == PortVariable::When::without_logins && first.authentication) continue;
    if (variable.when == PortVariable::When::with_authority && authority.empty()) continue;
    // Of the URLs that clients take, only those of libpq can have several hosts.
    const bool lists_all = all_nodes && variable.value.starts_with("postgresql://");
    values[variable.name] = fmt::format(
        fmt::runtime(variable.value), fmt::arg("host", addresses[0].host), fmt::arg("port", addresses[0].port),
        fmt::arg("address", lists_all ? all : addresses[0].to_string()), fmt::arg("all", all),
        fmt::arg("s", has_tls ? "s" : ""), fmt::arg("authority", authority));
  }
}

/// What another cluster or server may have left in the shell. Users and keys are the user's own, and so is an authority
/// that this command was not given.
std::set<std::string_view> stale_variables(const Values& values, const NodeConfig& node) {
  const bool has_unknown_authority = is_remote(node) && server_has_tls() && authority_of(node).empty();
  std::set<std::string_view> names;
  if (!has_unknown_authority) names.insert(authority_variable);
  for (const auto& [service, port] : all_ports())
    for (const PortVariable& variable : port.variables)
      if (variable.when == PortVariable::When::always ||
          (variable.when == PortVariable::When::with_authority && !has_unknown_authority))
        names.insert(variable.name);
  std::erase_if(names, [&](std::string_view name) { return values.contains(name); });
  return names;
}

Status run_env(const EnvOptions& options) {
  TRY(const std::vector<NodeConfig> machines, serving_machines(options.data));
  Values values;
  for (const auto& [service, port] : all_ports()) add_variables(values, port, machines, options.all_nodes);
  if (std::string file = authority_of(machines.front()); !file.empty()) values[authority_variable] = std::move(file);
  if (options.json) {
    JsonLine line;
    for (const auto& [name, value] : values) line.text(name, value);
    print_line(line.str());
    return {};
  }
  if (!options.dotenv) print_line(fmt::format("unset {}", fmt::join(stale_variables(values, machines.front()), " ")));
  for (const auto& [name, value] : values)
    print_line(fmt::format("{}{}={}", options.dotenv ? "" : "export ", name, shell_word(value)));
  return {};
}

}  // namespace

void add_env(CLI::App& app, Chosen& chosen) {
  auto options = std::make_shared<EnvOptions>();
  CLI::App* env = app.add_subcommand("env", "Print the variables by which programs find a running cluster");
  env->footer("Example: eval \"$(asterism env)\"");
  add_data_option(*env, options->data);
  env->add_flag("--all-nodes", options->all_nodes, "Put all nodes into the URLs that can take several: PostgreSQL's");
  CLI::Option* json = env->add_flag("--json", options->json, "Print one line of JSON");
  env->add_flag("--dotenv", options->dotenv, "Print NAME=VALUE, for a file .env or Compose's env_file")->excludes(json);
  when_chosen(*env, chosen, [options] { return run_env(*options); });
}

}  // namespace asterism
