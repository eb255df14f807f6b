// SENTINEL.
#include "engine/base/ascii.h"
#include "services/keys/redis/local_commands.h"

namespace asterism::keys::local::discovery {

namespace {

using Fields = std::vector<std::pair<BytesView, std::string>>;

void write_instance(resp::Reply& reply, BytesView name, const Address& address, const Fields& more) {
  Fields fields{{"name", std::string(name)}, {"ip", address.host}, {"port", std::to_string(address.port)}};
  fields.insert(fields.end(), more.begin(), more.end());
  reply.map(fields.size());
  for (const auto& [field, value] : fields) {
    reply.bulk(field);
    reply.bulk(value);
  }
}

/// No replicas are listed, since every node calls itself a master.
void write_master(resp::Reply& reply, const Sentinel& sentinel, BytesView name) {
  const size_t others = sentinel.others().size();
  write_instance(reply, name, sentinel.master(),
                 {{"runid", ""},
                  {"flags", sentinel.is_cut_off() ? "s_down,master" : "master"},
                  {"role-reported", "master"},
                  {"num-slaves", "0"},
                  {"num-other-sentinels", std::to_string(others)},
                  {"quorum", std::to_string((others + 1) / 2 + 1)}});
}

void write_other_sentinels(resp::Reply& reply, const Server& server) {
  const std::vector<const NodeInfo*> others = server.sentinel.others();
  reply.array(others.size());
  for (const NodeInfo* node : others) {
    const bool is_up = server.context.member.liveness.up(node->id);
    write_instance(reply, run_id_of(*node), node->client_address(sentinel_port),
                   {{"runid", run_id_of(*node)}, {"flags", is_up ? "sentinel" : "s_down,sentinel,disconnected"}});
  }
}

Status check_quorum(Request& request) {
  if (request.server.sentinel.is_cut_off()) return refuse("NOQUORUM no majority of the replicas is up");
  request.reply.status("OK a majority of the replicas is up");
  return {};
}

Status about_master(Request& request, const std::string& subject, BytesView name) {
  Sentinel& sentinel = request.server.sentinel;
  resp::Reply& reply = request.reply;
  sentinel.note_name(name);
  if (subject == "ckquorum") return check_quorum(request);
  if (subject == "failover") return refuse("ERR the cluster chooses its primary by itself");
  if (subject == "get-master-addr-by-name" && sentinel.is_cut_off()) {
    reply.null_array();  // this reply has no flags, and clients ask the next Sentinel
  } else if (subject == "get-master-addr-by-name") {
    reply.array(2);
    reply.bulk(sentinel.master().host);
    reply.bulk(std::to_string(sentinel.master().port));
  } else if (subject == "master") {
    write_master(reply, sentinel, name);
  } else if (subject == "replicas" || subject == "slaves") {
    reply.array(0);
  } else if (subject == "sentinels") {
    write_other_sentinels(reply, request.server);
  } else {
    return unknown_subcommand(request.arguments);
  }
  return {};
}

Status sentinel(Request& request) {
  const Server& server = request.server;
  const NodeInfo* self = server.context.member.cluster.node(server.context.self);
  if (self == nullptr || server.sentinel.master().port == 0) return refuse("ERR no node serves Redis's port yet");
  const std::string subject = folded(request.next());
  if (request.left() == 1) return about_master(request, subject, request.next());
  if (request.left() > 0 || (subject != "masters" && subject != "myid")) return unknown_subcommand(request.arguments);
  if (subject == "myid") {
    request.reply.bulk(run_id_of(*self));
    return {};
  }
  request.reply.array(server.sentinel.names().size());
  for (const Bytes& name : server.sentinel.names()) write_master(request.reply, server.sentinel, name);
  return {};
}

}  // namespace

constexpr LocalCommand table[] = {{{"sentinel", -2, on_sentinel}, at_once<sentinel>}};

}  // namespace asterism::keys::local::discovery

asterism::keys::local::LocalCommands asterism::keys::local::sentinel_commands() { return discovery::table; }
