// What the service's workloads share: sessions, and an operator's calls.
#pragma once

#include "front/http/http_client.h"
#include "front/simulation/workload.h"
#include "services/databases/server/link.h"

namespace asterism::databases {

class DatabaseClients : public simulation::Workload {
 protected:
  /// A client's connection, which it opens for its first statement and after each failure.
  struct Session {
    enum Kind : uint8_t { of_primary, of_replica, of_replication };
    Network& network;
    Kind kind = of_primary;
    std::optional<size_t> node{};  // none: any node
    std::optional<Link> link{};
    wire::CancelKey key{};
  };

  DatabaseClients(simulation::ClientView& cluster, simulation::Verdict& verdict, uint64_t stream, const char* database)
      : Workload(cluster, verdict, stream), database_(database) {}

  std::unique_ptr<Session> session_of(size_t client, Session::Kind kind);
  Address some_address() { return cluster_.address(cluster_.some_node(random_), "postgresql"); }
  /// Logs in as libpq does.
  Task<Status> log_in(Session& session);
  /// Posts to a route under /databases/, at that node or at any node.
  Task<Result<HttpResponse>> post(std::string action, std::string body, std::optional<size_t> node = {});
  /// Requests a change and waits for its end, so that no backup of the run begins before that.
  Task<void> change(std::string action, std::string body);

 private:
  const char* const database_;
};

}  // namespace asterism::databases
