#include "services/log/service/log_service.h"

#include "front/access/resource_pattern.h"
#include "services/log/compaction/compactor.h"
#include "services/log/defects.h"
#include "services/log/kafka/server.h"
#include "services/log/partitions/neighbour_topics.h"
#include "services/log/partitions/offsets_topic.h"
#include "services/log/registry/server.h"
#include "services/log/registry/subjects.h"
#include "services/log/service/growing_topics.h"
#include "services/log/service/log_backup.h"
#include "services/log/service/log_console.h"
#include "services/log/service/log_report.h"
#include "services/log/service/log_verify.h"
#include "services/log/service/topic_listing.h"
#include "services/log/simulation/compacted_load.h"
#include "services/log/simulation/emergency_load.h"
#include "services/log/simulation/share_load.h"
#include "services/log/simulation/topic_load.h"
#include "services/log/simulation/transaction_load.h"

namespace asterism::log {

namespace {

constexpr std::string_view registry_port = "schema_registry";

class LogService final : public Service {
 public:
  explicit LogService(ServiceContext context)
      : context_(std::move(context)),
        log_(context_),
        report_(log_),
        console_(log_, report_),
        verifier_(log_),
        server_(log_) {}

  Status listen(std::string_view port, const Address& address) override {
    if (port != registry_port) return server_.listen(address);
    TRY(registry_server_, registry::serve(context_, registry_, address));
    return {};
  }
  void stop() override {
    server_.stop();
    registry_server_.reset();
  }
  void report(MetricsPage& page) const override {
    server_.report(page);
    compactor_.report(page);
    log_.report(page);
    log_.transactions().report(page);
  }
  Task<Result<Holdings>> holdings(Instant) override {
    uint64_t partitions = 0;
    for (const auto& [name, topic] : log_.topics().all()) partitions += topic.partitions.size();
    co_return Holdings{.counts = {{"topics", log_.topics().all().size()}, {"partitions", partitions}}};
  }
  std::vector<ServiceRoute> routes() override { return console_.routes(); }
  ServiceBackup* backup() override { return &backup_; }
  Task<std::vector<std::string>> verify(Instant deadline) override {
    std::vector<std::string> differences = co_await verifier_.verify(deadline);
    std::ranges::move(co_await registry_.verify(deadline), std::back_inserter(differences));
    co_return differences;
  }
  Task<Result<std::vector<Problem>>> problems() override { co_return log_.find_settings_not_in_force(); }
  Task<Status> report_cluster(MetricsPage& page, Instant deadline) override {
    co_await report_.report(page, deadline);
    co_return Status();
  }
  std::optional<ScalingHint> scaling_hint(const GroupInfo& group) const override {
    for (const auto& [name, topic] : log_.topics().all())
      if (topic.scope() == group.scope)
        return ScalingHint{.group = fmt::format("partition {} of topic {}", group.number, name),
                           .advice = "give the topic more partitions, and its records more keys"};
    return {};
  }
  std::map<std::string, std::string> scope_names() const override {
    std::map<std::string, std::string> names{{fmt::format("{}/", coordinator_groups), "consumer groups"},
                                             {fmt::format("{}/", transaction_groups), "transactions"},
                                             {"schemas/registry", "schema registry"}};
    for (const auto& [name, topic] : log_.topics().all()) names[topic.scope()] = "topic " + name;
    return names;
  }
  Task<Status> prepare_growth(uint64_t room_bytes, Instant deadline) override {
    return limit_growing_topics(log_, report_, room_bytes, deadline);
  }
  std::string_view advice_for_more_replicas() const override { return "run asterism topic replicate --all"; }

 private:
  ServiceContext context_;
  PartitionedLog log_;
  NeighbourTopics neighbour_topics_{log_};
  TopicListing listing_{log_};
  registry::Registry registry_{context_};
  BackupCuts backup_cuts_{log_, neighbour_topics_};
  LogBackup backup_{log_, neighbour_topics_, registry_, backup_cuts_};
  OffsetsPublisher offsets_publisher_{log_, neighbour_topics_};
  Compactor compactor_{log_, [this](const std::string& topic) { return backup_cuts_.pauses_compaction_of(topic); }};
  LogReport report_;
  LogConsole console_;
  LogVerifier verifier_;
  kafka::Server server_;
  std::unique_ptr<HttpServer> registry_server_;
};

std::unique_ptr<simulation::Workload> plan_log_workload(simulation::ClientView& cluster, simulation::Verdict& verdict,
                                                        Random& plan) {
  constexpr double transactions_share = 0.35, compacted_share = 0.35;  // the second of the remaining runs
  if (!cluster.has_datacenters() && plan.chance(transactions_share))
    return std::make_unique<simulation::TransactionLoad>(cluster, verdict, plan);
  if (!cluster.has_datacenters() && plan.chance(compacted_share))
    return std::make_unique<simulation::CompactedLoad>(cluster, verdict, plan);
  return std::make_unique<simulation::TopicLoad>(cluster, verdict, plan);
}

/// The choice has a stream of its own, so the rest of a run's plan does not depend on it.
std::unique_ptr<simulation::Workload> make_log_workload(simulation::ClientView& cluster, simulation::Verdict& verdict,
                                                        Random& plan) {
  constexpr double share_groups_share = 0.2;
  std::unique_ptr<simulation::Workload> planned = plan_log_workload(cluster, verdict, plan);
  if (cluster.has_datacenters() || !cluster.simulation().stream(89).chance(share_groups_share)) return planned;
  return std::make_unique<simulation::ShareLoad>(cluster, verdict);
}

}  // namespace

constexpr PortVariable kafka_variables[] = {{"KAFKA_BOOTSTRAP_SERVERS", "{all}"}};

constexpr PortVariable registry_variables[] = {{"SCHEMA_REGISTRY_URL", "http{s}://{address}"}};

ServiceDescriptor describe_log() {
  return {.name = "log",
          .ports = {{.name = "kafka",
                     .standard = 9092,
                     .clients = "Kafka clients",
                     .example = "kcat -b {} -L",
                     .use = "lists topics; any Kafka client works",
                     .place_on_core = 3,
                     .variables = kafka_variables},
                    {.name = registry_port,
                     .standard = 8081,
                     .clients = "schema registry clients",
                     .is_added = true,
                     .is_dealt = true,
                     .variables = registry_variables}},
          .settings = {&num_partitions, &auto_create_topics},
          .resources = {topic_resources, group_resources, transactional_id_resources, broker_resources,
                        registry::subject_resources},
          .data_folder = partitions_folder,
          .backup = {.item = "topic", .is_renamable = true},
          .memory_share = 24,
          .defects = defect::of_log,
          .make = make_service<LogService>,
          .make_workload = make_log_workload,
          .make_emergency_workload = simulation::make_emergency_topics,
          .workload_weight = 3};
}

}  // namespace asterism::log
