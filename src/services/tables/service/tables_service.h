// Tables on one node.
#pragma once

#include "front/shards/shard_service.h"
#include "services/tables/coordinator/shard_sizes.h"
#include "services/tables/cql/event_source.h"
#include "services/tables/feed/table_feeds.h"
#include "services/tables/service/cql_face.h"
#include "services/tables/service/load_window.h"
#include "services/tables/service/neighbour_tables.h"
#include "services/tables/service/restore_routes.h"

namespace asterism::tables {

class TablesService final : public ShardService {
 public:
  /// The store and the replica must outlive it.
  TablesService(ServiceContext context, ShardContext node, KeyValueStore& store, Replica& replica);

  /// For the simulator's checks.
  TableParts& parts() { return parts_; }
  Snapshots& snapshots() { return snapshots_; }

  void start() override;
  Status listen(std::string_view, const Address& address) override { return face_->server().listen(address); }
  void stop() override;
  void report(MetricsPage& page) const override;
  Task<Result<Holdings>> holdings(Instant) override { co_return parts_.holdings(); }
  ServiceBackup* backup() override { return &parts_.backup; }
  std::map<std::string, std::string> scope_names() const override;
  std::string_view advice_for_more_replicas() const override {
    return "run ALTER KEYSPACE name WITH replication = {'class': 'NetworkTopologyStrategy', 'replication_factor': 3}";
  }

  Status start_replica(bool is_empty) override;
  Status start_upkeep(std::function<Task<bool>()> may_leave) override;
  Task<void> remove_dropped() override;
  Task<void> measure_load() override;

  Task<Status> renew_fence() override { return parts_.service.renew_fence(); }
  Task<Status> rebuild(Instant lost_by, Instant deadline) override { return parts_.rebuild(lost_by, deadline); }
  void end_rebuild() override;
  void give_up_lost() override { parts_.anti_entropy.give_up_lost_rows(); }

  bool is_listening() const override { return face_ && face_->server().listening(); }
  void refuse_connections() override { face_->server().refuse_connections(); }
  void refuse_requests() override { face_->server().refuse_requests(); }
  size_t open_requests() const override { return face_->server().admission().open(); }
  void announce(NodeId node, bool serves) override;
  void add_routes(HttpRouter& router) override;

  Task<std::vector<BalanceScope>> measure(Instant deadline) override { return shard_sizes_.measure(deadline); }
  Traffic traffic() const override { return face_ ? face_->server().traffic() : Traffic(); }
  void describe_load(boost::json::object& load, const LatencyHistogram& loop_lag) override;
  Repairs repairs() const override;
  Task<Result<boost::json::array>> compare_replicas(Instant deadline) override;

  bool has_local_quorums(const std::string& scope) const override;
  std::vector<uint32_t> tables_of(const std::string& scope) const override;
  std::optional<std::string> table_name(uint32_t number) const override;
  uint64_t schema_version() const override { return parts_.schema.version_index(); }
  boost::json::array describe_schema() const override;
  std::vector<std::string> take_schema_changes() override;

 private:
  const ServiceContext context_;
  const ShardContext node_;
  Member& member_ = context_.member;
  mutable TableParts parts_;  // a report brings the measure of load up to date
  ShardSizes shard_sizes_;
  Snapshots snapshots_;
  cql::NeighbourTables neighbour_tables_;
  TableFeeds feeds_{context_, node_.config.authentication, parts_.schema, parts_.coordinator, parts_.replica};
  std::optional<RestoreRoutes> restore_routes_;  // where there is a process around the node
  std::optional<CqlFace> face_;                  // from start() on
  LoadWindow load_;
  bool is_rebuilding_ = false;
  cql::Keyspaces told_keyspaces_;  // by take_schema_changes()
  uint64_t told_version_ = 0;
};

}  // namespace asterism::tables
