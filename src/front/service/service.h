// A running service, and the context that its node gives it.
#pragma once

#include <memory>
#include <string>

#include "engine/base/defects.h"
#include "engine/base/log.h"
#include "engine/base/metrics.h"
#include "engine/cluster/health.h"
#include "front/access/access.h"
#include "front/access/authenticator.h"
#include "front/clients/large_requests.h"
#include "front/clients/traffic.h"
#include "front/http/http.h"
#include "front/http/http_guard.h"
#include "front/service/service_descriptor.h"

namespace asterism {

class Compute;
class Datagrams;
class Programs;
class ServiceBackup;
struct GroupInfo;
struct Neighbours;

/// One core's parts, which outlive the service.
struct ServiceContext {
  Member& member;
  Network& clients;          // with TLS where clients have it
  bool clients_tls = false;  // they have
  Network& plain_clients;    // for protocols that know no TLS
  const AccessState& access;
  Authenticator* logins = nullptr;  // null: no login is required
  HttpGuard& http_guard;
  Audit audit{};  // for destructive and administrative acts, with logins or without
  /// For all its caches, buffers and requests under way. Only users' programs and one large request may exceed it.
  uint64_t memory_bytes = 0;
  LargeRequests* large_requests = nullptr;  // of the node; null in tests of one service
  /// For servers beyond the cluster, whose addresses may be names; with TLS, for those that this machine trusts. Null
  /// where there is no way to them.
  Network* outside = nullptr;
  Network* outside_tls = nullptr;
  Datagrams& datagrams;
  Compute& compute;
  Programs* programs = nullptr;  // in the simulator null, or a model
  /// The machine's path of the disk, for programs. Empty in the simulator.
  std::string disk_path{};
  Neighbours& neighbours;
  Traffic& traffic;
  ServiceSettings settings{};
  Log log;

  /// Whether metrics may have the names of what users have created: their page needs no login.
  bool names_in_metrics() const { return logins == nullptr || member.cluster.settings().names_in_metrics; }
  /// Whether roles need a grant for others' files and for wallets. False only until an upgrade has ended.
  bool has_strict_access() const { return access.requires_grants() || member.cluster.settings().strict_access; }

  // Short names for parts of the member.
  const NodeId self = member.options.self;
  const Defects& defects = member.options.defects;
  Executor& executor = member.ports.executor;
  const Clock& clock = member.ports.clock;
  Random& random = member.ports.random;
  Disk& disk = member.ports.disk;
};

/// A route's line in the audit log: the words, and the values of these members or parameters. All are literals.
struct RouteAct {
  std::string_view words{};  // "DELETE TOPIC"; empty: the route is not audited
  std::vector<std::string_view> subjects{};
  std::vector<std::string_view> results{};  // members of the answer
  bool needs_subject = false;               // a request without any changes nothing, and gets no line
};

/// A path of the console's HTTP server.
struct ServiceRoute {
  HttpMethod method = HttpMethod::get;
  std::string path;
  HttpHandler handler;
  bool superuser = false;  // for superusers only, where login is required
  /// The handler adds its requests to ServiceContext::traffic. Otherwise the node does, and goes by the HTTP status.
  bool counts_itself = false;
  RouteAct act{};
};

/// What a service holds in the whole cluster.
struct Holdings {
  struct Count {
    std::string_view things;  // a literal key for JSON that ends in a plural's s: "topics", "running_jobs", "bytes"
    uint64_t number = 0;
  };
  std::vector<Count> counts{};
  bool is_partial = false;  // counting stopped at a bound
};

/// How operators name one of a service's groups and what lies in it, and what they can do when it is too busy.
struct ScalingHint {
  std::string group;          // "partition 3 of topic orders"
  std::string_view item{};    // what its hot keys are: "queue"
  std::string_view advice{};  // an imperative
};

/// Files that something stored reads or writes as a role.
struct FileUse {
  std::string role;
  std::string path;        // and all below it
  bool is_prefix = false;  // of paths

  /// A pattern with wildcards needs the directory in which they begin. Everybody may list the root.
  static FileUse of_pattern(std::string role, std::string_view pattern) {
    const size_t wildcard = pattern.find_first_of("*?[{"), directory = pattern.rfind('/', wildcard);
    if (wildcard == pattern.npos) return {std::move(role), std::string(pattern)};
    return {std::move(role), std::string(pattern.substr(0, directory == 0 ? wildcard : directory)), directory == 0};
  }
};

/// Made before the metadata log is replayed: its constructor registers section and groups.
class Service {
 public:
  virtual ~Service() = default;
  /// Serves clients at this address. `port`: a name from its descriptor. Errors: those of
  /// Network::listen.
  virtual Status listen(std::string_view port, const Address& address) = 0;
  /// Called once the node serves, unless the service is off on this node. Its neighbours work from then on.
  virtual void start() {}
  /// Stops serving clients.
  virtual void stop() = 0;
  virtual void report(MetricsPage& page) const = 0;
  /// For `status` and the console, which asks every few seconds. It creates no group. Errors: unavailable, timeout.
  virtual Task<Result<Holdings>> holdings(Instant deadline) = 0;
  virtual std::vector<ServiceRoute> routes() { return {}; }
  /// Saves and restores its data (service_backup.h). Null only if its descriptor says why backups leave it out.
  virtual ServiceBackup* backup() { return nullptr; }
  /// Compares what the replicas of everything hold, wherever they are. Each difference in words.
  virtual Task<std::vector<std::string>> verify(Instant deadline) = 0;
  /// Data outside its groups that has no copy left, or too few. Reads none of the data. The node fills in the service's
  /// name. Errors: unavailable, timeout.
  virtual Task<Result<std::vector<Problem>>> problems() { co_return std::vector<Problem>(); }
  /// The upgrade grants these, so that they go on when roles need grants. Errors: unavailable, timeout.
  virtual Task<Result<std::vector<FileUse>>> file_uses(Instant /*deadline*/) { co_return std::vector<FileUse>(); }
  /// Metrics of the whole cluster, for which other nodes are asked. Errors: unavailable, timeout.
  virtual Task<Status> report_cluster(MetricsPage&, Instant /*deadline*/) { co_return Status(); }
  /// For operators, by the scopes of its groups: "topic orders".
  virtual std::map<std::string, std::string> scope_names() const { return {}; }
  /// For the report of the load. None for a group that does all work of its kind, and is named by its scope.
  virtual std::optional<ScalingHint> scaling_hint(const GroupInfo&) const { return {}; }
  /// What an operator does to give its data more replicas, as an imperative. Empty where the service decides that.
  virtual std::string_view advice_for_more_replicas() const { return {}; }
  /// A machine is about to join, and can take so many bytes of replicas that the cluster has not had before.
  virtual Task<Status> prepare_growth(uint64_t /*room_bytes*/, Instant /*deadline*/) { co_return Status(); }
  /// Whether the cluster lacks nothing when this node leaves it, groups aside: they move by themselves.
  virtual Task<bool> may_leave() { co_return true; }
};

/// For ServiceDescriptor::make.
template <class Kind>
std::unique_ptr<Service> make_service(ServiceContext context) {
  return std::make_unique<Kind>(std::move(context));
}

}  // namespace asterism
