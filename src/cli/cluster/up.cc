#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <algorithm>

#include "cli/cluster/commands.h"
#include "cli/cluster/supervisor.h"

namespace asterism {

void add_up(CLI::App& app, Chosen& chosen) {
  struct Options {
    ClusterOptions cluster;
    bool json = false;
  };
  auto options = std::make_shared<Options>();
  CLI::App* up = app.add_subcommand("up", "Start a cluster on this machine and keep it running in the foreground");
  up->add_option("--nodes", options->cluster.nodes, "How many nodes a new cluster gets (3)")
      ->check(CLI::Range(1, max_local_nodes));
  up->add_option("--racks", options->cluster.racks, "Over how many racks a new cluster's nodes are spread (1)")
      ->check(CLI::Range(1, max_local_nodes));
  up->add_option("--datacenters", options->cluster.datacenters,
                 "Over how many datacenters a new cluster's nodes are spread, each with its racks (1)")
      ->check(CLI::Range(1, max_local_nodes));
  up->add_option("--datacenter", options->cluster.datacenter,
                 "The name of a new cluster's datacenter, such as datacenter1; of several, the first (dc1)");
  add_data_option(*up, options->cluster.data, "The cluster's folder; made where it is missing");
  up->add_option("--cql-port", options->cluster.cql_port, "Port for CQL clients (9042)")->check(CLI::Range(1, 65535));
  up->add_option("--http-port", options->cluster.http_port, "Port for HTTP (7070)")->check(CLI::Range(1, 65535));
  up->add_option("--rpc-port", options->cluster.rpc_port, "Port between nodes (7000)")->check(CLI::Range(1, 65535));
  std::vector<std::string> services{"tables"};
  for (const ServicePort& port : service_ports) {
    if (std::ranges::find(services, port.service) == services.end()) services.emplace_back(port.service);
    std::string name(port.name);
    up->add_option_function<int>(
          port.option(), [options, name](int number) { options->cluster.service_ports[name] = number; },
          port.standard == 0 ? fmt::format("Port for {} (none)", port.clients)
                             : fmt::format("Port for {} ({}); 0: none", port.clients, port.standard))
        ->check(CLI::Range(0, 65535));
  }
  up->add_option("--services", options->cluster.services,
                 "What to serve beside tables (all): " + fmt::format("{}", fmt::join(services, ",")))
      ->delimiter(',')
      ->check(CLI::IsMember(services));
  up->add_option(
        "--mining", options->cluster.ethereum_mining,
        "What makes Ethereum's blocks: instant, one chain of the cluster, or work, a chain that its nodes mine "
        "as strangers (instant)")
      ->check(CLI::IsMember({"instant", "work"}));
  up->add_option("--port-offset", options->cluster.port_offset, "Added to all ports")->check(CLI::Range(0, 65535));
  CLI::Option* authentication =
      up->add_flag("--authentication", options->cluster.authentication,
                   "Clients must log in; the first superuser is admin, whose password is printed once");
  up->add_option("--admin-password-file", options->cluster.admin_password_file,
                 "Its first line is admin's password, which is then not made up and not printed")
      ->needs(authentication);
  up->add_flag("--tls", options->cluster.tls,
               "Clients and nodes speak TLS; certificates come from an authority of the cluster's own, ca.pem");
  up->add_option("--memory", options->cluster.memory_mib, "The memory budget of each node, in MiB (256)")
      ->check(CLI::Range(least_memory_mib, most_memory_mib));
  CLI::Option* fork = up->add_option("--fork-url", options->cluster.fork_url,
                                     "JSON-RPC of another chain, from whose state the developers' chain begins");
  up->add_option("--fork-block-number", options->cluster.fork_block, "After which of its blocks (the latest)")
      ->needs(fork);
  up->add_flag("--json", options->json, "Print lines of JSON: one when all nodes serve, then one per event");
  up->callback(
      [options, &chosen] { chosen = [options] { return Supervisor(options->cluster, options->json).run(); }; });
}

}  // namespace asterism
