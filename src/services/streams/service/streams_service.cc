#include "services/streams/service/streams_service.h"

#include "engine/runtime/timeout.h"
#include "front/postgres/other_port.h"
#include "front/service/user_programs.h"
#include "services/streams/database/backup.h"
#include "services/streams/database/cluster_database.h"
#include "services/streams/database/log_keeper.h"
#include "services/streams/defects.h"
#include "services/streams/leader/leaders.h"
#include "services/streams/leader/spread_setting.h"
#include "services/streams/postgres/server.h"
#include "services/streams/rest_catalog/server.h"
#include "services/streams/service/cdc_views.h"
#include "services/streams/service/migrator.h"
#include "services/streams/service/routes.h"
#include "services/streams/simulation/workload.h"

namespace asterism::streams {

namespace {

class StreamsService final : public Service, public UserPrograms {
 public:
  explicit StreamsService(ServiceContext context) : context_(std::move(context)) {
    server_.sessions().disk_bytes_of_others = [this] { return disk_bytes_of_others(); };
  }

  Status listen(std::string_view port, const Address& address) override {
    if (port == "iceberg") return rest_catalog_.listen(address);
    port_ = address.port;
    return server_.listen(address);
  }
  void start() override {
    database_.start([this] { return backup_.has_open_restore(); });
    leaders_.start();
    cdc_.start();
    migrator_.start();
    log_keeper_.start();
    if (hints_ != nullptr) hints_->find_hint = [this](std::string_view relation) { return hint_for(relation); };
  }

  void stop() override {
    if (hints_ != nullptr) hints_->find_hint = nullptr;
    log_keeper_.stop();
    migrator_.stop();
    cdc_.stop();
    server_.stop();
    rest_catalog_.stop();
    leaders_.stop();
    database_.stop();
    flows_.room.stop();
  }

  void report(MetricsPage& page) const override {
    server_.report(page);
    leaders_.report(page);
  }

  Task<Result<Holdings>> holdings(Instant) override {
    const Schema& schema = *flows_.catalog.schema();
    const auto views = static_cast<uint64_t>(std::ranges::count_if(
        schema.by_name, [](const auto& each) { return each.second->kind == Relation::Kind::materialized_view; }));
    co_return Holdings{.counts = {{"views", views}, {"other_relations", schema.by_name.size() - views}}};
  }

  Task<Result<std::vector<FileUse>>> file_uses(Instant) override {
    std::vector<FileUse> uses;
    for (const auto& [id, entry] : flows_.catalog.schema()->entries) {
      const proto::Definition& stored = entry->definition;
      for (const std::string& path : {stored.source().path(), stored.sink().directory(), stored.sink().iceberg()})
        if (!path.empty()) uses.push_back(FileUse::of_pattern(entry->relation->owner, path));
    }
    co_return uses;
  }

  Task<Status> report_cluster(MetricsPage& page, Instant) override {
    const Requester anyone{.role = std::nullopt, .notify = [](const SqlError&) {}};
    const auto statuses = co_await database_.statuses(anyone);
    if (!statuses) co_return fail(ErrorCode::unavailable, "{}", statuses.error().message);
    for (const RelationStatus& status : *statuses) {
      if (status.relation->kind != Relation::Kind::materialized_view) continue;
      const MetricLabels view{{"view", status.relation->name}};
      page.gauge("asterism_view_running", "1 if the view is filled and follows its sources.", status.state == "running",
                 view);
      page.gauge("asterism_view_lag_records", "Offsets of its topics that the view has not read.",
                 static_cast<double>(status.lag), view);
      page.gauge("asterism_view_errors", "Records and rows that the view leaves out because of errors.",
                 static_cast<double>(status.errors), view);
    }
    co_return Status();
  }

  Task<void> hand_over(Instant) override { co_return; }

  Task<std::vector<std::string>> failing(Instant deadline) override {
    // The node itself reports flows without a leader.
    const auto found = co_await with_deadline(deadline, standing_views(flows_, client_));
    co_return found.value_or(std::vector<std::string>());
  }

  std::vector<ServiceRoute> routes() override { return stream_routes(context_.http_guard, server_.sessions()); }
  ServiceBackup* backup() override { return &backup_; }
  Task<std::vector<std::string>> verify(Instant deadline) override { return flows_.groups.verify(deadline); }
  std::optional<ScalingHint> scaling_hint(const GroupInfo& group) const override {
    return ScalingHint{.group = fmt::format("flow {} of SQL's tables and views", group.number),
                       .advice = "let views read topics with many partitions"};
  }
  std::map<std::string, std::string> scope_names() const override { return {{"flows/", "SQL's tables and views"}}; }

 private:
  /// For a client that has asked PostgreSQL's port for the relation.
  std::string hint_for(std::string_view relation) const {
    if (relation.starts_with("public.")) relation.remove_prefix(relation.find('.') + 1);
    if (!flows_.catalog.schema()->by_name.contains(relation)) return "";
    return fmt::format(
        "The SQL of streams has a relation of this name: connect to port {}. After asterism db attach DATABASE, it is "
        "also here, as asterism.{}.",
        port_, relation);
  }

  /// With less, the node would refuse writes: see DiskRoom. The margin is for what is written meanwhile.
  uint64_t disk_bytes_of_others() const {
    constexpr uint64_t compaction_bytes_max = 1 << 30, margin_bytes = 32 << 20;
    const uint64_t state_bytes = context_.member.state().map().file_bytes();
    return context_.member.log_files.reserve().bytes() + std::min(state_bytes, compaction_bytes_max) + margin_bytes;
  }

  const ServiceContext context_;
  postgres_wire::MissingRelationHints* const hints_ =
      dynamic_cast<postgres_wire::MissingRelationHints*>(context_.neighbours.database_feeds);
  uint16_t port_ = 0;
  Flows flows_{context_};
  FlowLeaders leaders_{flows_, [this](auto work) { return session::compute(server_.sessions(), std::move(work)); }};
  FlowClient client_{flows_};
  ClusterDatabase database_{flows_, client_};
  LogKeeper log_keeper_{flows_, client_};
  StreamsBackup backup_{flows_, client_};
  PostgresServer server_{context_, database_};
  iceberg::RestCatalog rest_catalog_{context_, database_};
  CdcViews cdc_{flows_, backup_, server_.sessions()};
  Migrator migrator_{flows_, database_, backup_, server_.sessions()};
};

}  // namespace

constexpr PortVariable sql_variables[] = {{"ASTERISM_SQL_URL", "postgresql://{address}/asterism"}};

ServiceDescriptor describe_streams() {
  return {.name = "streams",
          .ports = {{.name = "sql",
                     .standard = 6875,
                     .clients = "PostgreSQL clients",
                     .example = "psql postgres://{}",
                     .use = "opens a prompt for SQL views over topics",
                     .is_dealt = true,
                     .variables = sql_variables},
                    {.name = "iceberg", .standard = 8181, .clients = "Iceberg clients", .is_added = true}},
          .settings = {&spread_backlog},
          .resources = {relation_resources},
          .things = "views",
          .data_folder = "streams",
          .memory_share = 32,
          .defects = defect::all,
          .make = make_service<StreamsService>,
          .make_workload = make_streams_workload};
}

}  // namespace asterism::streams
