// Relays the connections of a server's postgres_fdw to the node that routes the client's session.
#pragma once

#include "services/databases/proxy/sessions.h"

namespace asterism::databases::shards {

class GatherSockets {
 public:
  /// Gives the stream to the session that the login names. Errors: not_found, overloaded.
  using Connect = std::function<Status(const proto::GatherLogin&, std::shared_ptr<Stream>)>;

  GatherSockets(const ServiceContext& context, Tunnels& tunnels, Connect connect);
  void stop();
  /// Listens on the server's gather socket, until the instance's next server needs that socket.
  Status listen_for(const std::shared_ptr<ServerRun>& run);

 private:
  struct Socket {
    explicit Socket(Executor& executor) : connections(executor) {}
    std::weak_ptr<ServerRun> run;
    std::unique_ptr<Listener> listener;
    TaskGroup connections;
  };

  Task<void> accept_all(Socket& socket);
  Task<void> relay(std::shared_ptr<Stream> stream);
  Result<Bytes> take_login(const RpcRequest& call);

  const ServiceContext& context_;
  Tunnels& tunnels_;
  const Connect connect_;
  std::map<uint32_t, Socket> sockets_;  // by instance
  TaskGroup routers_ends_;
};

}  // namespace asterism::databases::shards
