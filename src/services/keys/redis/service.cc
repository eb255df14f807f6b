#include "services/keys/redis/service.h"

#include "front/clients/connections.h"
#include "services/keys/redis/all_nodes.h"
#include "services/keys/redis/backup.h"
#include "services/keys/redis/client.h"
#include "services/keys/redis/key_feeds.h"
#include "services/keys/redis/neighbour_keys.h"
#include "services/keys/redis/routes.h"

namespace asterism::keys {

namespace {

Task<void> serve_client(Server& server, std::unique_ptr<Stream> stream, std::string port) {
  Client client(server, std::move(stream), port);
  co_await client.serve();
}

class RedisService final : public Service {
 public:
  explicit RedisService(ServiceContext context) : server_(std::move(context)) { all_nodes::serve(server_); }

  Status listen(std::string_view port, const Address& address) override {
    return connections_.listen(address, [this, name = std::string(port)](std::unique_ptr<Stream> stream) {
      return serve_client(server_, std::move(stream), name);
    });
  }

  void stop() override {
    connections_.stop();
    server_.stop();
  }

  void report(MetricsPage& page) const override {
    connections_.report(page, "redis", "Redis");
    server_.groups.discards().report(page);
    page.gauge("asterism_redis_blocked_clients", "Redis clients of this node that wait for a key.", server_.blocked);
    page.gauge("asterism_redis_memory_bytes", "Requests and replies on their way through this node.",
               server_.memory.used());
  }

  Task<Result<Holdings>> holdings(Instant deadline) override {
    uint64_t keys = 0;
    for (const uint32_t group : server_.groups.set().existing()) {
      CO_TRY(const Head head, co_await server_.groups.head(group, deadline));
      for (uint32_t number = 0; number < databases; ++number) keys += head.databases[number].keys;
    }
    Holdings held{.counts = {{"keys", keys}}};
    if (const uint32_t count = server_.groups.set().count(); count > root_groups)
      held.counts.push_back({"groups", count});
    co_return held;
  }
  Task<Result<std::vector<Problem>>> problems() override { co_return co_await server_.groups.set().problems(); }

  std::vector<ServiceRoute> routes() override { return redis_routes(server_); }
  ServiceBackup* backup() override { return &backup_; }
  Task<std::vector<std::string>> verify(Instant deadline) override { return server_.groups.set().verify(deadline); }
  std::optional<ScalingHint> scaling_hint(const GroupInfo& group) const override {
    if (group.number == standalone_group)
      return ScalingHint{.group = "the keys of port 6379", .item = "key", .advice = "spread many keys over port 6381"};
    return ScalingHint{
        .group = fmt::format("group {} of the slots", group.number), .item = "key", .advice = "split the busy keys"};
  }
  std::map<std::string, std::string> scope_names() const override { return {{"redis/", "Redis's keys"}}; }

 private:
  Server server_;
  NeighbourKeys neighbour_{server_};
  KeyFeeds feeds_{server_};
  RedisBackup backup_{server_.context, server_.groups};
  Connections connections_{server_.context.executor, server_.context.clients, Server::connections_max};
};

}  // namespace

std::unique_ptr<Service> make_redis(ServiceContext context) { return make_service<RedisService>(std::move(context)); }

}  // namespace asterism::keys
