#include "services/applications/service/applications_service.h"

#include "front/service/user_programs.h"
#include "services/applications/defects.h"
#include "services/applications/service/registry_backup.h"
#include "services/applications/service/routes.h"
#include "services/applications/settings.h"
#include "services/applications/simulation/workload.h"

namespace asterism::applications {

namespace {

constexpr size_t handshakes_max = 64;
constexpr Duration departure_poll = 20ms;

class ApplicationService final : public Service, public UserPrograms {
 public:
  explicit ApplicationService(ServiceContext context) : context_(std::move(context)) {
    for (const RpcMethod each : {method::signals, method::offer, method::where_is, method::inspect, method::front})
      context_.member.rpc.handle(each, [this, each](RpcRequest request) -> Task<Result<Bytes>> {
        if (!node_) co_return fail(ErrorCode::unavailable, "this node runs no applications");
        co_return node_->serve(each, request);
      });
    for (const RpcMethod each : {method::object_call, method::give_up, method::changed})
      context_.member.rpc.handle(each, [this, each](RpcRequest request) -> Task<Result<Bytes>> {
        if (!node_) co_return fail(ErrorCode::unavailable, "this node runs no applications");
        co_return co_await node_->objects().serve(each, std::move(request));
      });
  }

  Status listen(std::string_view port, const Address& address) override {
    if (port == "epmd") return mapper_.listen(address);
    TRY_STATUS(handshakes_.listen(address, [this](std::unique_ptr<Stream> stream) -> Task<void> {
      if (node_) co_await node_->accept(std::move(stream));
    }));
    erlang_port_ = address.port;
    return {};
  }

  void start() override {
    const NodeInfo* self = context_.member.cluster.node(context_.self);
    if (self == nullptr) return;
    node_.emplace(context_, registry_, objects_, *self, erlang_port_ != 0, mapper_.port());
    if (erlang_port_ != 0) mapper_.announce({self->name, erlang_port_});
  }

  void stop() override {
    handshakes_.stop();
    mapper_.stop();
    node_.reset();
    registry_.stop();
  }

  void report(MetricsPage& page) const override {
    if (node_) node_->report(page);
  }
  Task<Result<Holdings>> holdings(Instant deadline) override {
    CO_TRY(const RecordList listed, co_await registry_.ask(query::List{}, deadline));
    Holdings held{.counts = {{"applications", listed.records.size()}}};
    if (objects_.count() > objects::Store::root_groups) held.counts.push_back({"groups", objects_.count()});
    co_return held;
  }
  /// An application's code may name any file.
  Task<Result<std::vector<FileUse>>> file_uses(Instant deadline) override {
    CO_TRY(const RecordList listed, co_await registry_.ask(query::List{}, deadline));
    std::vector<FileUse> uses;
    for (const Record& record : listed.records) uses.push_back({record.user, "/"});
    co_return uses;
  }
  Task<Result<std::vector<Problem>>> problems() override { co_return co_await objects_.problems(); }
  Task<std::vector<std::string>> failing(Instant deadline) override {
    std::vector<std::string> found;
    const auto listed = co_await registry_.ask(query::List{}, deadline);
    // The node reports a group without a majority by itself.
    if (!listed) co_return found;
    for (const Record& record : listed->records)
      if (record.wish == Record::Wish::run && !record.error.empty()) found.push_back(warning_about(record));
    co_return found;
  }
  Task<void> hand_over(Instant deadline) override {
    if (node_) node_->holder().drain();
    while (holds_any() && context_.executor.now() < deadline) co_await sleep_for(departure_poll);
  }
  Task<bool> may_leave() override { co_return !holds_any(); }
  std::vector<ServiceRoute> routes() override { return routes_.all(); }
  ServiceBackup* backup() override { return &backup_; }
  Task<std::vector<std::string>> verify(Instant deadline) override {
    std::vector<std::string> found = co_await registry_.verify(deadline);
    for (std::string& difference : co_await objects_.verify(deadline)) found.push_back(std::move(difference));
    co_return found;
  }
  std::optional<ScalingHint> scaling_hint(const GroupInfo& group) const override {
    if (group.scope != "objects/") return {};
    return ScalingHint{.group = fmt::format("group {} of the objects", group.number),
                       .item = "object",
                       .advice = "split the busy objects"};
  }
  std::map<std::string, std::string> scope_names() const override {
    return {{"applications/", "the registry of applications"}, {"objects/", "the objects of applications"}};
  }

 private:
  bool holds_any() { return node_ && node_->holder().size() > 0; }
  /// With logins, the error is only for those who may read the application.
  std::string warning_about(const Record& record) const {
    if (context_.logins != nullptr) return fmt::format("{} has restarts: see asterism app list", record.name);
    return record.error.starts_with(record.name + " ") ? record.error
                                                       : fmt::format("{}: {}", record.name, record.error);
  }

  const ServiceContext context_;
  objects::Store objects_{context_.member,
                          static_cast<uint32_t>(context_.settings.number(object_groups_setting).value_or(0))};
  RegistryGroup registry_{context_.member, std::bind_front(&objects::Store::drop, &objects_)};
  RegistryBackup backup_{context_.member, registry_, objects_};
  PortMapper mapper_{context_.executor, context_.plain_clients, context_.random, context_.log};
  uint16_t erlang_port_ = 0;
  std::optional<ApplicationNode> node_;
  Routes routes_{context_, registry_, objects_, node_};
  Connections handshakes_{context_.executor, context_.plain_clients, handshakes_max};
};

}  // namespace

ServiceDescriptor describe_applications() {
  return {.name = "applications",
          .ports = {{.name = "epmd",
                     .standard = PortMapper::standard_port,
                     .clients = "Erlang's port lookups",
                     .plain = true,
                     .may_be_taken = true,
                     .secret = &erlang_cookie},
                    {.name = "erlang",
                     .standard = 9100,
                     .clients = "Erlang nodes",
                     .plain = true,
                     .secret = &erlang_cookie,
                     .place_on_core = 6}},
          .settings = {&erlang_cookie, &application_hosts, &object_groups_setting},
          .resources = {resources},
          .data_folder = "applications",
          .backup = {.item = "application"},
          .defects = defect::all,
          .make = make_service<ApplicationService>,
          .make_workload = make_application_workload,
          .workload_weight = 1};
}

}  // namespace asterism::applications
