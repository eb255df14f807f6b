// Reaches a cluster from a machine that need not hold a node. A command works on one cluster, so the choice holds for
// the whole process: server_options.cc makes it before the command runs, and nodes_to_ask() follows it.
#pragma once

#include <boost/json/object.hpp>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/runtime/real/core.h"
#include "front/config/node_config.h"

namespace asterism {

inline constexpr size_t server_addresses_max = 32, server_text_bytes_max = 4096;

/// Where a cluster is, and how to log in there. Empty members are not set.
struct Server {
  std::string addresses;         // HTTP ports of nodes, with commas: HOST, HOST:PORT, http://… or https://…
  std::string ca;                // PEM file; without it the authorities of this machine are trusted
  std::string certificate, key;  // PEM files, for nodes that require a client certificate
  std::string user;
  std::string password_file;         // without it the terminal is asked, if the cluster has logins
  bool password_from_input = false;  // the password may be the next line of standard input
};

/// Checks the syntax of Server::addresses. Errors: invalid_argument.
Status check_server_addresses(const std::string& addresses);

/// From now on nodes_to_ask() ignores its folder.
void choose_server(Server server);
bool is_server_chosen();

/// The members of the chosen server's cluster, or else the nodes in the folder; at least one. The first call asks the
/// server, and blocks meanwhile. The member that answered comes first, those that are down last, and the first nodes of
/// machines before further ones. Errors: not_found if the folder holds no cluster; unavailable, unauthorized and
/// invalid_argument, saying what to do.
Result<std::vector<NodeConfig>> nodes_to_ask(const std::string& data);
/// Whether the chosen server, which had a majority, called the member down.
bool is_called_down(const NodeConfig& member);
/// For messages: "in ./asterism-data" or "at db1.example.org".
std::string cluster_place(const std::string& data);

/// `base` with the name, address and ports of an entry of "nodes" in GET /status.
NodeConfig member_config(NodeConfig base, const boost::json::object& member);

// The following are valid after nodes_to_ask() has succeeded.

struct Login {
  std::string user, password;
};
/// Empty without a chosen server, and if its cluster has no logins.
const std::optional<Login>& server_login();
/// For protocols that do not take the secret of the folder `data`. The user is empty if the cluster has no logins.
Result<Login> choose_login(const NodeConfig& node, std::string_view data, std::string user, const std::string& file);
/// The header Authorization in the Basic scheme.
std::pair<std::string, std::string> login_header(const Login& login);
bool server_has_tls();
/// The network to the chosen server's cluster. It takes host names. Errors: invalid_argument naming a PEM file.
Result<std::unique_ptr<Network>> server_network(RealCore& core);

}  // namespace asterism
