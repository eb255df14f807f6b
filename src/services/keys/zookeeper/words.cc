#include "services/keys/zookeeper/words.h"

#include "services/keys/zookeeper/limits.h"
#include "services/keys/zookeeper/path.h"
#include "services/keys/zookeeper/service.h"

namespace asterism::keys::zookeeper {

namespace {

/// Clients choose their features by it.
constexpr std::string_view announced_version = "3.9.3-asterism, built on 2026-12-29 00:00 UTC";
constexpr std::string_view not_serving = "This ZooKeeper instance is not currently serving requests\n";
constexpr Duration word_limit = 2s;

std::string_view mode_of(const Server& server) {
  if (server.context.member.cluster.ring().machines() == 1) return "standalone";
  if (server.group.is_leader()) return "leader";
  return server.group.machine() || !server.group.id() ? "follower" : "observer";
}

/// Errors: this node reaches no leader.
Task<Result<proto::Answer>> ask_for_counts(Server& server) {
  const Instant deadline = server.context.executor.now() + word_limit;
  CO_TRY(const bool exists, co_await server.group.exists(deadline));
  if (exists) co_return co_await server.group.ask({}, deadline);
  proto::Answer unused;
  unused.mutable_head()->set_znodes(std::size(built_in_paths));
  co_return unused;
}

/// Empty where logins are required, since anybody may ask.
std::string list_clients(const Server& server) {
  std::string text;
  if (server.context.logins == nullptr)
    for (const auto& [number, client] : server.rounds.clients()) text += client->describe();
  return text + '\n';
}

std::string server_report(const Server& server, const proto::Head& head, bool with_clients) {
  return fmt::format(
      "Zookeeper version: {}\n{}Received: {}\nSent: {}\nConnections: {}\nOutstanding: {}\nZxid: 0x{:x}\nMode: {}\n"
      "Node count: {}\n",
      announced_version, with_clients ? "Clients:\n" + list_clients(server) : "", server.requests,
      server.replies + server.events, server.rounds.clients().size(), server.outstanding, head.zxid(), mode_of(server),
      head.znodes());
}

std::string monitor_report(const Server& server, const proto::Answer& counts) {
  return fmt::format(
      "zk_version\t{}\nzk_server_state\t{}\nzk_packets_received\t{}\nzk_packets_sent\t{}\n"
      "zk_num_alive_connections\t{}\nzk_outstanding_requests\t{}\nzk_znode_count\t{}\nzk_watch_count\t{}\n"
      "zk_ephemerals_count\t{}\nzk_global_sessions\t{}\n",
      announced_version, mode_of(server), server.requests, server.replies + server.events,
      server.rounds.clients().size(), server.outstanding, counts.head().znodes(), server.rounds.watches().size(),
      counts.head().ephemerals(), counts.sessions());
}

/// Both ports of ZooKeeper's servers for one another are the node's one port for other nodes.
std::string list_members(const Server& server) {
  const auto& cluster = server.context.member.cluster;
  const GroupInfo* group = cluster.groups().find(server.group.id());
  std::string text;
  for (const auto& [id, node] : cluster.nodes()) {
    const Address client = node.client_address(std::string(client_port.name));
    if (client.port == 0) continue;
    const bool votes = group == nullptr || std::ranges::count(group->replicas, id) > 0;
    text += fmt::format("server.{}={}:{}:{};{}\n", id.value, node.rpc_address().to_string(), node.rpc_port,
                        votes ? "participant" : "observer", client.to_string());
  }
  return text;
}

std::string settings_report(const Server& server) {
  return fmt::format(
      "clientPort={}\nmaxClientCnxns={}\nminSessionTimeout={}\nmaxSessionTimeout={}\nserverId={}\nmembership: "
      "\n{}version=0\n",
      server.port, connections_max, session_timeout_least / 1ms, session_timeout_most / 1ms, server.context.self.value,
      list_members(server));
}

}  // namespace

bool is_word(BytesView start) {
  return std::ranges::all_of(start, [](char c) { return c >= 'a' && c <= 'z'; });
}

Task<std::string> answer_word(Server& server, BytesView word) {
  if (word == "ruok") co_return "imok";
  if (word == "envi") co_return fmt::format("Environment:\nzookeeper.version={}\n", announced_version);
  if (word == "conf") co_return settings_report(server);
  if (word == "cons") co_return list_clients(server);
  if (word != "isro" && word != "srvr" && word != "stat" && word != "mntr")
    co_return fmt::format("{} is not executed because it is not in the whitelist.\n", word);
  const Result<proto::Answer> counts = co_await ask_for_counts(server);
  if (word == "isro") co_return counts ? "rw" : "null";
  if (!counts) co_return not_serving;
  if (word == "mntr") co_return monitor_report(server, *counts);
  co_return server_report(server, counts->head(), word == "stat");
}

}  // namespace asterism::keys::zookeeper
