#include "services/keys/service/keys_service.h"

#include "engine/cluster/defects.h"
#include "front/groups/split_defects.h"
#include "front/service/service_backup.h"
#include "front/simulation/workload.h"
#include "services/keys/defects.h"
#include "services/keys/redis/server.h"
#include "services/keys/redis/service.h"
#include "services/keys/simulation/redis_workload.h"
#include "services/keys/simulation/zookeeper_workload.h"
#include "services/keys/zookeeper/defects.h"
#include "services/keys/zookeeper/service.h"

namespace asterism::keys {

namespace {

template <class Item>
std::vector<Item> joined(std::vector<Item> first, std::vector<Item> second) {
  std::ranges::move(second, std::back_inserter(first));
  return first;
}

/// Redis's and ZooKeeper's parts share nothing but the service's name, folder and traffic.
class KeysService final : public Service, ServiceBackup {
 public:
  explicit KeysService(const ServiceContext& context)
      : redis_(make_redis(context)), zookeeper_(zookeeper::make_service(context)) {}

  Status listen(std::string_view port, const Address& address) override { return owner_of(port).listen(port, address); }

  void stop() override {
    redis_->stop();
    zookeeper_->stop();
  }

  void report(MetricsPage& page) const override {
    redis_->report(page);
    zookeeper_->report(page);
  }

  Task<Result<Holdings>> holdings(Instant deadline) override {
    CO_TRY(Holdings keys, co_await redis_->holdings(deadline));
    CO_TRY(Holdings znodes, co_await zookeeper_->holdings(deadline));
    co_return Holdings{.counts = joined(std::move(keys.counts), std::move(znodes.counts))};
  }

  Task<Result<std::vector<Problem>>> problems() override { return redis_->problems(); }
  std::vector<ServiceRoute> routes() override { return joined(redis_->routes(), zookeeper_->routes()); }
  ServiceBackup* backup() override { return this; }

  Task<std::vector<std::string>> verify(Instant deadline) override {
    std::vector<std::string> of_keys = co_await redis_->verify(deadline);
    co_return joined(std::move(of_keys), co_await zookeeper_->verify(deadline));
  }

  std::optional<ScalingHint> scaling_hint(const GroupInfo& group) const override {
    return redis_->scope_names().contains(group.scope) ? redis_->scaling_hint(group) : std::nullopt;
  }
  std::map<std::string, std::string> scope_names() const override {
    std::map<std::string, std::string> names = redis_->scope_names();
    names.merge(zookeeper_->scope_names());
    return names;
  }

 private:
  /// Of a port, or of a part of a backup.
  Service& owner_of(std::string_view name) const { return name == zookeeper::client_port.name ? *zookeeper_ : *redis_; }

  Task<BackupPlan> plan(Instant deadline) override {
    BackupPlan keys = co_await redis_->backup()->plan(deadline);
    BackupPlan znodes = co_await zookeeper_->backup()->plan(deadline);
    co_return BackupPlan{.parts = joined(std::move(keys.parts), std::move(znodes.parts)),
                         .lacking = joined(std::move(keys.lacking), std::move(znodes.lacking)),
                         .epochs = std::move(keys.epochs)};
  }
  Task<Status> save(std::string part, BackupWriter& out) override { return owner_of(part).backup()->save(part, out); }
  Task<Status> check(RestoreOrder order, BackupReader& heads) override {
    return owner_of(order.part).backup()->check(order, heads);
  }
  Task<Status> restore(RestoreOrder order, BackupReader& in) override {
    return owner_of(order.part).backup()->restore(order, in);
  }
  /// Only znodes rest: Redis's keys expire at the times that they had, and no client sees them before they are whole.
  Task<Status> wake(std::string name, RestoreEnd end) override { return zookeeper_->backup()->wake(name, end); }

  const std::unique_ptr<Service> redis_, zookeeper_;
};

std::unique_ptr<simulation::Workload> make_either_workload(simulation::ClientView& cluster,
                                                           simulation::Verdict& verdict, Random& plan) {
  return (plan.chance(0.5) ? make_redis_workload : zookeeper::make_workload)(cluster, verdict, plan);
}

}  // namespace

constexpr PortVariable redis_variables[] = {{"REDIS_URL", "redis{s}://{address}/0"}};

ServiceDescriptor describe_keys() {
  static const std::vector<Defect> defects =
      joined<Defect>(joined<Defect>({std::begin(defect::all), std::end(defect::all)},
                                    {std::begin(zookeeper::defect::all), std::end(zookeeper::defect::all)}),
                     {asterism::defect::resend_to_slow_leader, asterism::defect::split_without_changes,
                      asterism::defect::serve_after_split});
  return {
      .name = "keys",
      .ports = {{.name = standalone_port,
                 .standard = 6379,
                 .clients = "Redis clients",
                 .example = "redis-cli -u redis://{}",
                 .use = "opens a prompt for keys; any Redis client works",
                 .is_dealt = true,
                 .variables = redis_variables},
                {.name = cluster_port, .standard = 6380, .clients = "clients of Redis Cluster", .place_on_core = 5},
                {.name = proxy_port,
                 .standard = 6381,
                 .clients = "Redis clients of the sharded keys",
                 .is_added = true,
                 .is_dealt = true},
                {.name = sentinel_port, .standard = 26379, .clients = "clients of Redis Sentinel", .is_added = true},
                zookeeper::client_port},
      .settings = {&staleness_max_setting, &sentinel_names_setting, &redis_version_setting, &redis_groups_setting},
      .resources = {database_resources, key_resources, channel_resources, zookeeper::znode_resources},
      .things = "keys",
      .data_folder = "keys",
      .memory_share = 4,
      .defects = defects,
      .make = make_service<KeysService>,
      .make_workload = make_either_workload};
}

}  // namespace asterism::keys
