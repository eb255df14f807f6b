#include "services/swarms/service/swarms_service.h"

#include "services/swarms/cluster/catalog_backup.h"
#include "services/swarms/defects.h"
#include "services/swarms/service/routes.h"
#include "services/swarms/settings.h"
#include "services/swarms/simulation/workload.h"

namespace asterism::swarms {

namespace {

class SwarmService final : public Service {
 public:
  explicit SwarmService(ServiceContext context) : context_(std::move(context)) {}

  Status listen(std::string_view port, const Address& address) override {
    return port == "tracker" ? tracker_.listen(address) : torrents_.listen(port, address);
  }
  void start() override { torrents_.start(); }
  void stop() override {
    routes_.stop();
    // The tracker's requests use the session.
    tracker_.stop();
    torrents_.stop();
  }
  std::vector<ServiceRoute> routes() override { return routes_.routes(); }
  ServiceBackup* backup() override { return &backup_; }
  void report(MetricsPage& page) const override {
    tracker_.report(page);
    torrents_.report(page);
  }
  Task<Result<Holdings>> holdings(Instant deadline) override {
    CO_TRY_STATUS(co_await catalog_.refresh(deadline));
    co_return Holdings{.counts = {{"torrents", catalog_.view().torrents.size()}}};
  }
  Task<Result<std::vector<FileUse>>> file_uses(Instant deadline) override {
    CO_TRY_STATUS(co_await catalog_.refresh(deadline));
    std::vector<FileUse> uses;
    for (const auto& [id, torrent] : catalog_.view().torrents) uses.push_back({torrent.owner, torrent.folder});
    co_return uses;
  }
  Task<std::vector<std::string>> verify(Instant deadline) override { return catalog_.group().verify(deadline); }
  std::map<std::string, std::string> scope_names() const override { return {{catalog_scope, "the list of torrents"}}; }

 private:
  ServiceContext context_;
  Catalog catalog_{context_};
  CatalogBackup backup_{context_, catalog_};
  Tracker tracker_{context_, catalog_};
  NodeTorrents torrents_{context_, catalog_, tracker_};
  SwarmRoutes routes_{context_, catalog_, torrents_};
};

}  // namespace

ServiceDescriptor describe_swarms() {
  using enum ServicePort::Transport;
  return {.name = "swarms",
          .ports =
              {{.name = "tracker", .standard = 6969, .clients = "BitTorrent clients", .plain = true, .transport = both},
               {.name = "dht", .standard = 6881, .clients = "nodes of the DHT", .plain = true, .transport = udp},
               {.name = "torrent", .standard = 6889, .clients = "BitTorrent peers", .plain = true, .transport = both}},
          .settings = {&tracker_access, &tracker_interval, &dht_bootstrap, &torrent_hosts},
          .resources = {"torrents"},
          .data_folder = swarms_folder,
          .memory_share = 20,
          .defects = defect::of_swarms,
          .make = make_service<SwarmService>,
          .make_workload = make_swarm_workload};
}

}  // namespace asterism::swarms
