#include "services/content/service/content_service.h"

#include "engine/runtime/timeout.h"
#include "services/content/defects.h"
#include "services/content/repository/backup.h"
#include "services/content/repository/caller.h"
#include "services/content/repository/holdings.h"
#include "services/content/repository/names.h"
#include "services/content/rpc/server.h"
#include "services/content/service/routes.h"
#include "services/content/settings.h"
#include "services/content/simulation/workload.h"
#include "services/content/store/collector.h"
#include "services/content/web/gateway.h"

namespace asterism::content {

namespace {

class ContentService final : public Service {
 public:
  explicit ContentService(ServiceContext context) : context_(std::move(context)) {}

  Status listen(std::string_view port, const Address& address) override {
    if (port == "ipfs_api") return rpc_.listen(address);
    if (port == "ipfs") return repository_.peers.listen(address);
    gateway_port_ = address.port;
    return gateway_.listen(address);
  }

  void start() override {
    const std::optional<Duration> kept = context_.settings.number(ipfs_unpinned_minutes).transform([](auto minutes) {
      return Duration(std::chrono::minutes(minutes));
    });
    repository_.store.run(
        collect_in_background(repository_.store, kept, [this] { return touch_named(repository_.store); }));
    const auto peers = parse_peers(context_.settings.text(ipfs_peers));
    if (peers) repository_.peers.local().keep(*peers);
  }

  void stop() override {
    rpc_.stop();
    gateway_.stop();
    repository_.store.stop();
    repository_.peers.local().stop();
  }

  void report(MetricsPage& page) const override {
    rpc_.report(page);
    gateway_.report(page);
    repository_.peers.report(page);
  }

  Task<Result<Holdings>> holdings(Instant deadline) override {
    proto::Totals totals;
    if (repository_.store.group().id()) {
      CO_TRY(totals, co_await with_deadline(deadline, read_totals(repository_.store)));
    }
    // The files may be unavailable.
    const auto stored = co_await with_deadline(deadline, repository_.store.stored_bytes(totals));
    co_return Holdings{
        .counts = {{"pins", totals.pins()}, {"names", totals.names()}, {"bytes", stored.value_or(totals.bytes())}}};
  }

  std::vector<ServiceRoute> routes() override { return content_routes(repository_, gateway_port_); }
  ServiceBackup* backup() override { return &backup_; }
  Task<std::vector<std::string>> verify(Instant deadline) override {
    return repository_.store.group().verify(deadline);
  }
  std::map<std::string, std::string> scope_names() const override {
    return {{content_scope, "the blocks, pins and names of IPFS"}};
  }

 private:
  ServiceContext context_;
  Repository repository_{context_};
  ContentBackup backup_{repository_};
  Gateway gateway_{repository_};
  RpcServer rpc_{repository_};
  uint16_t gateway_port_ = 0;
};

}  // namespace

ServiceDescriptor describe_content() {
  return {.name = "content",
          .ports =
              {{.name = "ipfs", .standard = 4001, .clients = "IPFS peers", .plain = true},
               {.name = "ipfs_api", .standard = 5001, .clients = "clients of Kubo's RPC"},
               {.name = "ipfs_gateway", .standard = 8180, .clients = "browsers, as an IPFS gateway", .is_dealt = true}},
          .settings = {&ipfs_peers, &ipfs_domains, &ipfs_dnslinks, &ipfs_unpinned_minutes},
          .resources = {pin_resources, name_resources},
          .data_folder = content_folder,
          .lost_with_machines = "large blocks that have no copy on the machines that are left",
          .memory_share = 4,
          .defects = defect::of_content,
          .make = make_service<ContentService>,
          .make_workload = make_content_workload};
}

}  // namespace asterism::content
