#include "services/databases/service/databases_service.h"

#include "engine/runtime/timeout.h"
#include "front/service/node_data.h"
#include "front/service/user_programs.h"
#include "services/databases/changes/change_driver.h"
#include "services/databases/changes/database_mover.h"
#include "services/databases/changes/source_passwords.h"
#include "services/databases/defects.h"
#include "services/databases/feed/database_feeds.h"
#include "services/databases/proxy/gateway.h"
#include "services/databases/server/scripts.h"
#include "services/databases/service/instance_backup.h"
#include "services/databases/service/routes.h"
#include "services/databases/service/row_comparison.h"
#include "services/databases/settings.h"
#include "services/databases/shards/cluster/resolver.h"
#include "services/databases/shards/cluster/router.h"
#include "services/databases/simulation/programs.h"
#include "services/databases/simulation/workload.h"

namespace asterism::databases {

namespace {

constexpr std::string_view replica_port = "postgresql_replica";
constexpr Duration leave_limit = 10s;

constexpr uint64_t ready_lag_bytes_max = 4 << 20;

std::optional<NodeData::Lack> lack_in(const Instance& instance, const Report& server) {
  using Lack = NodeData::Lack;
  if (server.role() != Report::PRIMARY && server.role() != Report::STANDBY) {
    if (server.trouble().empty()) return Lack{.what = "is starting a server of PostgreSQL"};
    return Lack{.what = "cannot start a server of PostgreSQL: see asterism db status", .lasts = true};
  }
  const bool is_behind = server.is_stalled() || instance.wal_end() > server.replayed() + ready_lag_bytes_max;
  if (server.role() == Report::STANDBY && is_behind)
    return Lack{.what = "is behind with the replay of PostgreSQL's WAL: see asterism db status"};
  // Another node's server would be built from that base backup.
  const Testimony::Verdict verdict = server.on_newest_base().verdict();
  if (verdict == Testimony::CHECKING) return Lack{.what = "is checking PostgreSQL's base backup"};
  if (verdict != Testimony::OBJECTS) return std::nullopt;
  return Lack{.what = "finds PostgreSQL's base backup damaged: see asterism db status", .lasts = true};
}

class DatabasesService final : public Service, public UserPrograms, public NodeData {
 public:
  explicit DatabasesService(ServiceContext context) : context_(std::move(context)) {
    serve_source_passwords(context_.member, servers_);
  }

  Status listen(std::string_view port, const Address& address) override {
    if (server_programs(context_) == nullptr)
      return fail(ErrorCode::not_found, "{}", missing_server(context_.settings));
    return gateway_.listen(address, port == replica_port);
  }

  void start() override {
    is_on_ = true;
    for (ServerKeeper& keeper : servers_.all()) keeper.start();
  }

  void stop() override {
    gateway_.stop();
    router_.stop();
    resolver_.stop();
    driver_.stop();
    mover_.stop();
    sessions_.stop();
    overseer_.stop();
    for (ServerKeeper& keeper : servers_.all()) keeper.stop();
  }

  void report(MetricsPage& page) const override {
    gateway_.report(page);
    uint64_t primaries = 0;
    std::optional<uint64_t> lag_bytes;
    for (const ServerKeeper& keeper : servers_.all()) {
      const Report own = keeper.report();
      primaries += own.role() == Report::PRIMARY;
      if (own.role() == Report::STANDBY)
        lag_bytes = std::max(lag_bytes.value_or(0), Survey{.instance = keeper.group().known()}.lag_bytes(own));
    }
    page.gauge("asterism_postgresql_primary", "Primaries of PostgreSQL that this node runs.",
               static_cast<double>(primaries));
    if (lag_bytes)
      page.gauge("asterism_postgresql_lag_bytes",
                 "The most WAL on this node that one of its standbys has not replayed.",
                 static_cast<double>(*lag_bytes));
  }

  Task<Result<Holdings>> holdings(Instant deadline) override {
    if (!groups_.is_used()) co_return Holdings{.counts = {{"instances", 0}}};
    CO_TRY(const auto directory, co_await groups_.fetch_directory(deadline - context_.executor.now()));
    const uint64_t instances = directory->instances_size() + (groups_.instance(main_number).id() ? 1 : 0);
    co_return Holdings{.counts = {{"instances", instances}}};
  }

  Task<std::vector<std::string>> failing(Instant deadline) override {
    std::vector<std::string> warnings;
    // The node itself reports groups without a leader, and nodes that are down.
    for (const auto& [entry, found] : co_await survey_all(deadline - context_.executor.now())) {
      if (!found) continue;
      const std::string subject = "PostgreSQL's instance " + entry.name();
      if (found->instance.is_restoring()) warnings.push_back("the restore of " + subject + " has not ended");
      if (is_vacant(found->instance)) warnings.push_back(subject + " has no primary: see asterism db status");
      const uint64_t kept_mib = slot_wal_bytes(found->instance) >> 20;
      if (const uint64_t most_mib = number_of(found->instance, slot_wal_mib); 2 * kept_mib > most_mib)
        warnings.push_back(
            fmt::format("a replication slot of {} keeps {} MiB of WAL, and is lost at {}: see pg_replication_slots",
                        subject, kept_mib, most_mib));
      for (const auto& [node, server] : found->servers) {
        if (!server || (server->trouble().empty() && !server->is_late())) continue;
        const std::string trouble =
            server->is_late() ? "it is still starting: see asterism db status" : server->trouble();
        warnings.push_back(fmt::format("{} on {}: {}", subject, context_.member.cluster.name_of(node), trouble));
      }
    }
    co_return warnings;
  }

  Task<void> hand_over(Instant deadline) override {
    for (ServerKeeper& keeper : servers_.all()) keeper.claim_no_more();
    return give_up_primaries(deadline - context_.executor.now());
  }

  Task<void> prepare_stop(Instant deadline) override {
    TaskGroup saving(context_.executor);
    for (ServerKeeper& keeper : servers_.all()) saving.spawn(save_commits_of(keeper, deadline));
    co_await saving.join();
  }

  /// Where no standby is ready, the node's departure is a failover.
  Task<bool> may_leave() override {
    co_await give_up_primaries(leave_limit);
    co_return true;
  }

  /// The group has the data, but only a server that runs can take over.
  Task<Result<std::vector<Lack>>> lacks(bool) override {
    std::vector<Lack> found;
    if (!is_on_) co_return found;
    for (const ServerKeeper& keeper : servers_.all()) {
      if (!keeper.group().has_replica()) continue;
      Instance instance = keeper.group().known();
      // After a start the replica looks empty until it has applied its log again.
      if (instance.bases().empty()) {
        CO_TRY(instance, co_await groups_.instance(keeper.group().number).fetch(survey_limit));
      }
      if (instance.bases().empty() || instance.is_restoring()) continue;
      if (std::optional<Lack> lack = lack_in(instance, keeper.report())) found.push_back(std::move(*lack));
    }
    co_return found;
  }

  Task<Result<std::vector<std::string>>> only_copies() override {
    std::vector<std::string> found;
    const auto objects = [](const ServerKeeper& keeper) {
      return keeper.report().on_newest_base().verdict() == Testimony::OBJECTS;
    };
    if (std::ranges::any_of(servers_.all(), objects)) found.emplace_back("pages that PostgreSQL's base backup lacks");
    co_return found;
  }

  std::vector<ServiceRoute> routes() override {
    const RouteParts parts{.context = context_, .groups = groups_, .overseer = overseer_};
    std::vector<ServiceRoute> all = instance_routes(parts);
    std::ranges::move(database_routes(parts), std::back_inserter(all));
    std::ranges::move(shard_routes(parts), std::back_inserter(all));
    std::ranges::move(subscription_routes(parts), std::back_inserter(all));
    all.push_back(query_route(context_, gateway_));
    return all;
  }

  ServiceBackup* backup() override { return &backup_; }

  Task<std::vector<std::string>> verify(Instant deadline) override {
    if (!groups_.is_used()) co_return std::vector<std::string>();
    std::vector<std::string> differences = co_await groups_.verify(deadline);
    const auto compare = [&](InstanceGroup& group, Survey found) -> Task<void> {
      std::ranges::move(co_await compare_rows(context_.member, group, std::move(found), deadline),
                        std::back_inserter(differences));
    };
    TaskGroup comparing(context_.executor);
    // A group that does not answer is among the differences already.
    for (const auto& [entry, found] : co_await survey_all(survey_limit))
      if (found) comparing.spawn(compare(groups_.instance(entry.number()), *found));
    co_await comparing.join();
    co_return differences;
  }

  std::optional<ScalingHint> scaling_hint(const GroupInfo& group) const override {
    return ScalingHint{.group = fmt::format("the WAL of instance {}", group.number),
                       .advice = "give the database an instance of its own, or more shards"};
  }
  std::map<std::string, std::string> scope_names() const override { return {{"databases/", "PostgreSQL's databases"}}; }

 private:
  /// `patience` begins when the commits are saved.
  Task<void> give_up_primaries(Duration patience) {
    const auto switch_over = [&](std::shared_ptr<ServerRun> run) -> Task<void> {
      const Primary::Hold hold(run->primary);
      (void)co_await run->primary.save_commits(context_.executor.now() + save_commits_limit);
      (void)co_await with_timeout(patience, overseer_.switch_over(run->server.group, {}));
    };
    TaskGroup switching(context_.executor);
    for (ServerKeeper& keeper : servers_.all())
      if (const auto run = keeper.serving_as(Report::PRIMARY)) switching.spawn(switch_over(*run));
    co_await switching.join();
  }

  /// The primary may be stopping too, and needs this node's replica until it has saved its commits.
  Task<void> save_commits_of(ServerKeeper& keeper, Instant deadline) {
    constexpr Duration look_pause = 100ms;
    keeper.claim_no_more();
    if (const auto run = keeper.serving_as(Report::PRIMARY)) {
      (*run)->primary.hold_for_good();
      (void)co_await (*run)->primary.save_commits(deadline);
      (void)co_await with_deadline(deadline, keeper.stop_and_sync());
      co_return;
    }
    Member& member = context_.member;
    const NodeId primary{keeper.group().known().primary()};
    const auto is_up = [&] { return primary && member.liveness.up(primary); };
    if (!is_up()) co_return;
    const std::string number = std::to_string(keeper.group().number);
    (void)co_await with_timeout_unless(look_pause, is_up, deadline,
                                       member.rpc.call(primary, method::save_commits, number, deadline));
  }

  /// Of the finished instances. It creates no group.
  Task<Overseer::Surveys> survey_all(Duration limit) {
    if (!groups_.is_used()) co_return Overseer::Surveys();
    const auto directory = co_await groups_.fetch_directory(limit / 4);
    Overseer::Surveys all =
        co_await overseer_.survey_all(directory.value_or(groups_.fetched_directory()), limit * 3 / 4);
    std::erase_if(all, [](const auto& each) { return each.first.is_unfinished(); });
    co_return all;
  }

  const ServiceContext context_;
  Groups groups_{context_.member};
  Servers servers_{context_, groups_};
  Overseer overseer_{context_, groups_};
  Sessions sessions_{context_, groups_, servers_};
  InstanceBackup backup_{context_.member, groups_, sessions_};
  DatabaseMover mover_{context_, groups_, servers_, sessions_};
  ChangeDriver driver_{context_, groups_, overseer_};
  Gateway gateway_{context_, groups_, sessions_};
  shards::Router router_{context_, groups_, servers_, sessions_, gateway_};
  shards::Resolver resolver_{context_, groups_, servers_};
  DatabaseFeeds feeds_{context_, groups_, gateway_};
  bool is_on_ = false;  // on this node, even if PostgreSQL is not installed
};

}  // namespace

constexpr PortVariable primary_variables[] = {
    {"DATABASE_URL", "postgresql://{address}/postgres"},
    {"DATABASE_URL", "postgresql://postgres@{address}/postgres", PortVariable::When::without_logins},
    {"PGHOST", "{host}"},
    {"PGHOSTADDR", ""},
    {"PGSERVICE", ""},
    {"PGPORT", "{port}"},
    {"PGDATABASE", "postgres"},
    {"PGUSER", "postgres", PortVariable::When::without_logins},
    {"PGSSLMODE", "verify-full", PortVariable::When::with_authority},
    {"PGSSLROOTCERT", "{authority}", PortVariable::When::with_authority}};

ServiceDescriptor describe_databases() {
  return {.name = "databases",
          .ports = {{.name = "postgresql",
                     .standard = 5432,
                     .clients = "clients of PostgreSQL's primary",
                     .is_added = true,
                     .example = "psql postgres://{}/shop",
                     .use = "opens a prompt of PostgreSQL",
                     .is_dealt = true,
                     .variables = primary_variables},
                    {.name = replica_port,
                     .standard = 5433,
                     .clients = "clients of PostgreSQL's replicas",
                     .is_added = true,
                     .is_dealt = true}},
          .settings = {&programs_folder, &common_superuser},
          .data_folder = "databases",
          .defects = defect::all,
          .make = make_service<DatabasesService>,
          .needed_program =
              [](const ServiceSettings& settings) {
                return NeededProgram{.path = server_path(settings),
                                     .advice = missing_server(settings),
                                     .trial = {"-ec", script::trial, "sh", server_path(settings)}};
              },
          .make_simulated_programs = model::make_programs,
          .make_workload = make_database_workload};
}

}  // namespace asterism::databases
