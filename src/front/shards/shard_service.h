// The service whose data lies in shards, without a leader. Nodes join, leave, balance and drain by its shards, so the
// node asks more of it than of the others.
#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "engine/cluster/balance.h"
#include "front/config/node_config.h"
#include "front/service/node_environment.h"
#include "front/service/service.h"
#include "front/shards/shard_tuning.h"

namespace asterism {

/// The one route that takes large bodies, and their limit.
inline constexpr const char* restore_rows_target = "/restore/rows";
inline constexpr size_t restore_rows_bytes_max = 20 << 20;

/// What it gets beside its ServiceContext. All outlive it.
struct ShardContext {
  const NodeConfig& config;
  const ShardTuning& tuning;
  Authenticator& authenticator;
  NodeEnvironment* environment = nullptr;  // null in the simulator
};

/// Used by one core, in this order: start_replica(), Member::join(), start_upkeep(), start(), listen(). After stop() it
/// still answers the calls below.
class ShardService : public Service {
 public:
  /// `is_empty`: its store was lost, and it answers no reads as a replica until end_rebuild().
  virtual Status start_replica(bool is_empty) = 0;
  /// Begins to repair and to move shards. `may_leave`: whether the other services let this node leave the cluster.
  virtual Status start_upkeep(std::function<Task<bool>()> may_leave) = 0;
  /// These never end; the node cancels them.
  virtual Task<void> remove_dropped() = 0;
  virtual Task<void> measure_load() = 0;

  // A replica whose store was lost.

  /// Promises anew to know the metadata up to its present index. Errors: those of the store.
  virtual Task<Status> renew_fence() = 0;
  /// Copies from the other replicas what it had lost by `lost_by`. Errors: unavailable, timeout, those of the store.
  virtual Task<Status> rebuild(Instant lost_by, Instant deadline) = 0;
  virtual void end_rebuild() = 0;
  /// Lets the rebuilding go on without the replicas that are lost too.
  virtual void give_up_lost() = 0;

  // Its clients, while nodes come and go.

  virtual bool is_listening() const = 0;
  virtual void refuse_connections() = 0;
  virtual void refuse_requests() = 0;
  virtual size_t open_requests() const = 0;
  /// Another node serves clients, or is about to stop.
  virtual void announce(NodeId node, bool serves) = 0;
  /// Its routes check logins themselves, and stay when the node has left.
  virtual void add_routes(HttpRouter& router) = 0;

  // For operators and the balancer.

  /// Whether each datacenter has its own replicas of the scope, which serve without the others.
  virtual bool has_local_quorums(const std::string& scope) const = 0;
  /// What the shards of each scope store and do.
  virtual Task<std::vector<BalanceScope>> measure(Instant deadline) = 0;
  /// It counts its requests itself, in place of ServiceContext::traffic.
  virtual Traffic traffic() const = 0;
  /// Adds its members to the node's load, as GET /load has it.
  virtual void describe_load(boost::json::object& load, const LatencyHistogram& loop_lag) = 0;
  struct Repairs {
    uint64_t hints_waiting = 0, repaired = 0;
  };
  virtual Repairs repairs() const = 0;
  /// The differences between replicas, as POST /verify has them. Errors: unavailable, timeout.
  virtual Task<Result<boost::json::array>> compare_replicas(Instant deadline) = 0;
  /// compare_replicas() tells more of each difference than words.
  Task<std::vector<std::string>> verify(Instant) final { co_return std::vector<std::string>(); }

  /// The numbers of a scope's tables, and "keyspace.table" for one that exists.
  virtual std::vector<uint32_t> tables_of(const std::string& scope) const = 0;
  virtual std::optional<std::string> table_name(uint32_t number) const = 0;
  virtual uint64_t schema_version() const = 0;
  /// For the console: the keyspaces with their tables, and in words what has changed since the last call or start().
  virtual boost::json::array describe_schema() const = 0;
  virtual std::vector<std::string> take_schema_changes() = 0;
};

}  // namespace asterism
