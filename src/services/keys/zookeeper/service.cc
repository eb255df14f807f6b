#include "services/keys/zookeeper/service.h"

#include "front/clients/connections.h"
#include "services/keys/zookeeper/backup.h"
#include "services/keys/zookeeper/connection.h"
#include "services/keys/zookeeper/limits.h"
#include "services/keys/zookeeper/path.h"
#include "services/keys/zookeeper/routes.h"

namespace asterism::keys::zookeeper {

namespace {

class ZooKeeperService final : public Service {
 public:
  explicit ZooKeeperService(ServiceContext context) : server_{.context = std::move(context)} {}

  Status listen(std::string_view, const Address& address) override {
    server_.port = address.port;
    return connections_.listen(
        address, [this](std::unique_ptr<Stream> stream) { return serve_connection(server_, std::move(stream)); });
  }

  /// Sessions go on expiring while this node leads the group.
  void stop() override {
    connections_.stop();
    server_.rounds.stop();
  }

  void report(MetricsPage& page) const override {
    connections_.report(page, "zookeeper", "ZooKeeper");
    page.gauge("asterism_zookeeper_watches", "Watches of this node's ZooKeeper clients.",
               static_cast<double>(server_.rounds.watches().size()));
    page.counter("asterism_zookeeper_events_total", "Watch events that this node has sent.", server_.events);
    page.counter("asterism_zookeeper_expired_sessions_total", "Sessions that this node has ended for their timeout.",
                 server_.group.expired_sessions());
  }

  /// Without the built-in znodes.
  Task<Result<Holdings>> holdings(Instant deadline) override {
    CO_TRY(const bool exists, co_await server_.group.exists(deadline));
    uint64_t znodes = 0;
    if (exists) {
      CO_TRY(const proto::Answer answer, co_await server_.group.ask({}, deadline));
      znodes = answer.head().znodes() - std::min<uint64_t>(answer.head().znodes(), std::size(built_in_paths));
    }
    co_return Holdings{.counts = {{"znodes", znodes}}};
  }

  std::vector<ServiceRoute> routes() override { return znode_routes(server_); }
  ServiceBackup* backup() override { return &backup_; }
  Task<std::vector<std::string>> verify(Instant deadline) override { return server_.group.verify(deadline); }
  std::map<std::string, std::string> scope_names() const override {
    return {{std::string(Group::name) + '/', "the znodes"}};
  }

 private:
  Server server_;
  ZnodeBackup backup_{server_};
  Connections connections_{server_.context.executor, server_.context.clients, connections_max};
};

}  // namespace

std::unique_ptr<Service> make_service(ServiceContext context) {
  return std::make_unique<ZooKeeperService>(std::move(context));
}

}  // namespace asterism::keys::zookeeper
