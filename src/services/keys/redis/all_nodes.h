// Asks every node about its clients, so that the standalone server is one server whichever node is asked.
#pragma once

#include "services/keys/redis/client.h"

namespace asterism::keys::all_nodes {

/// The numbers are sent between nodes.
enum class Subject : uint8_t {
  list = 0,
  kill = 1,
  unblock = 2,
  counters = 3,
  slow_log = 4,
  reset_slow_log = 5,
  monitor = 6,
  set = 7,
  reset_counters = 8
};

/// What one node is asked. The first argument has no meaning.
struct Question : ArgumentReader {
  Server& server;
  uint64_t asker;  // the id of a client
  const std::optional<Principal>& user;
};

void serve(Server& server);
/// The answers of this node, and of the others that are up and answer in time. On the cluster's port, whose clients ask
/// each node, only that of this one. Errors: those of this node's answer, after which no other is asked.
Task<Result<std::vector<Bytes>>> ask(Client& client, Subject subject, Arguments arguments = {});
/// The same for answers that are a varint.
Task<Result<uint64_t>> ask_for_sum(Client& client, Subject subject, Arguments arguments);

// The answers, in the files of their commands.

Result<Bytes> list_clients(Question& question);
Result<Bytes> kill_clients(Question& question);
Result<Bytes> unblock_client(Question& question);
Result<Bytes> tell_counters(Question& question);
Result<Bytes> tell_slow_log(Question& question);
Result<Bytes> reset_slow_log(Question& question);
Result<Bytes> tell_monitored(Question& question);
Result<Bytes> set_own_setting(Question& question);
Result<Bytes> reset_counters(Question& question);

}  // namespace asterism::keys::all_nodes
