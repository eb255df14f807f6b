#include "services/tables/service/tables_service.h"

#include "services/tables/defects.h"
#include "services/tables/service/shard_report.h"

namespace asterism::tables {

static TableParts::Options parts_options(const ShardContext& node) {
  const ShardTuning& tuning = node.tuning;
  TableParts::Options options;
  options.coordinator.datacenter = node.config.place.datacenter;
  options.purger.least_grace = tuning.purge_least_grace;
  options.purger.paxos_grace = tuning.purge_paxos_grace;
  options.purger.delay = tuning.purge_delay;
  options.purger.again_after = options.repair.again_after = tuning.repair_again_after;
  options.repair.pause = tuning.repair_pause;
  return options;
}

TablesService::TablesService(ServiceContext context, ShardContext node, KeyValueStore& store, Replica& replica)
    : context_(std::move(context)),
      node_(node),
      parts_(member_, replica, parts_options(node)),
      shard_sizes_(member_, parts_.schema, replica, parts_.service.load()),
      snapshots_(node.config, member_.ports, member_.rpc, member_.metadata, member_.cluster, parts_.schema,
                 member_.liveness, store, replica, member_.options.log.child("snapshots")),
      neighbour_tables_(member_, parts_, context_.access, node.config.authentication, node.tuning.audit) {
  context_.neighbours.tables = &neighbour_tables_;
  if (node.environment != nullptr)
    restore_routes_.emplace(member_, parts_, snapshots_,
                            OperatorRoutes(context_.http_guard, node.environment->folder_secret(), node.tuning.audit));
}

Status TablesService::start_replica(bool is_empty) {
  is_rebuilding_ = is_empty;
  parts_.service.set_rebuilding(is_empty);
  TRY_STATUS(parts_.service.start());
  if (is_empty) parts_.service.fence_lost();
  return {};
}

Status TablesService::start_upkeep(std::function<Task<bool>()> may_leave) {
  TRY_STATUS(parts_.hints.start());
  TRY_STATUS(parts_.coordinator.start());
  parts_.anti_entropy.start();
  parts_.index_keeper.start();
  parts_.view_keeper.start();
  parts_.mover.start(std::move(may_leave));
  return {};
}

void TablesService::start() {
  face_.emplace(context_, node_, parts_);
  told_keyspaces_ = parts_.schema.keyspaces();
  told_version_ = schema_version();
}

void TablesService::stop() {
  if (face_) face_->server().stop();
}

void TablesService::end_rebuild() {
  is_rebuilding_ = false;
  parts_.service.set_rebuilding(false);
}

void TablesService::announce(NodeId node, bool serves) {
  if (face_) face_->server().announce(node, serves);
}

/// Those go first that were dropped before this process started and are still there.
Task<void> TablesService::remove_dropped() {
  const bool planted = context_.defects.has(defect::drop_unknown_tables);
  if (!planted) co_await member_.metadata.know_past();
  size_t done = 0;
  while (true) {
    const size_t dropped = parts_.schema.dropped_numbers();
    if (dropped == done) {
      co_await member_.news.wait();
      continue;
    }
    const Status removed = co_await parts_.replica.drop_tables([&](uint32_t number) {
      return planted ? parts_.schema.table(number) == nullptr : parts_.schema.was_dropped(number);
    });
    if (removed) {
      done = dropped;
      continue;
    }
    member_.options.log.warning("rows of dropped tables stay for now: {}", removed.error().to_string());
    co_await sleep_for(10s);
  }
}

Task<void> TablesService::measure_load() {
  constexpr Duration measure_every = 10s;
  while (true) {
    parts_.service.load().advance(context_.executor.now());
    co_await sleep_for(measure_every);
  }
}

void TablesService::add_routes(HttpRouter& router) {
  router.add(HttpMethod::get, "/shards", [this](HttpRequest request) -> Task<HttpResponse> {
    if (auto refused = co_await context_.http_guard.refusal(request, false)) co_return std::move(*refused);
    co_return shards_page(member_, parts_.schema, request);
  });
  router.add(HttpMethod::post, "/cql", std::bind_front(&CqlFace::run_statement, &*face_));
  if (restore_routes_) restore_routes_->add_routes(router);
}

}  // namespace asterism::tables
