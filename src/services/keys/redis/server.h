// What all Redis clients of one node share.
#pragma once

#include "front/access/request_limits.h"
#include "front/clients/large_requests.h"
#include "front/clients/memory_share.h"
#include "services/keys/redis/activity.h"
#include "services/keys/redis/large_calls.h"
#include "services/keys/redis/lines.h"
#include "services/keys/redis/replicas.h"
#include "services/keys/redis/seen_scripts.h"
#include "services/keys/redis/sentinel.h"
#include "services/keys/redis/snapshots.h"
#include "services/keys/redis/tracking.h"

namespace asterism::keys {

class Client;

/// Permissions are granted on a database by its number, and on keys and channels by their names.
inline constexpr std::string_view database_resources = "databases", key_resources = "keys",
                                  channel_resources = "channels";
inline constexpr const char *standalone_port = "redis", *cluster_port = "redis_cluster", *proxy_port = "redis_sharded",
                            *sentinel_port = "redis_sentinel";

inline constexpr std::string_view redis_versions[] = {"7.0", "7.4"};
inline constexpr ServiceSetting redis_version_setting{
    .name = "redis_version",
    .standard = "7.0",
    .choices = redis_versions,
    .option = "--redis-version",
    .help = "The release of Redis that clients are told; redis-py and Jedis need 7.4 for client-side caching"};

/// 40 hexadecimal digits, as Redis names a process.
std::string run_id_of(const NodeInfo& node);

/// Of a packed request's first key, if it has one. `arguments` gets its words.
std::optional<uint32_t> slot_of_request(BytesView request, std::vector<BytesView>& arguments);

/// Used by one core.
struct Server {
  static constexpr size_t connections_max = 10'000;

  explicit Server(ServiceContext given) : context(std::move(given)) {}

  /// Calls with the rights of this user; without one, with all. They want small replies.
  Calls begin_calls(const std::optional<Principal>& user) const;
  /// For what shows the names or values of all keys. Errors: invalid_argument (NOPERM).
  Status check_reads_all(const std::optional<Principal>& user, bool is_cluster) const;
  std::string_view announced_version() const {
    return context.settings.text(redis_version_setting) == "7.4" ? "7.4.0" : redis_version;
  }
  /// No other node makes this id of any number.
  uint64_t unique_id(uint64_t number) const { return context.self.value * ids_of_a_node + number; }
  static NodeId node_of(uint64_t id) { return NodeId{static_cast<uint32_t>(id / ids_of_a_node)}; }
  static constexpr uint64_t ids_of_a_node = 10'000'000'000;
  /// Reads or writes as the requests demand. See Outcome::lacks_replies(). Errors: those of LargeCalls.
  /// If the group has split, they follow their keys: see Outcome::group.
  Task<Result<OutcomePtr>> run(uint32_t group, const Calls& calls, bool writes);
  /// Whether audit() may have something to record.
  static bool may_have_acts(const Result<OutcomePtr>& ran) { return !ran || !(*ran)->acts.empty(); }
  /// Records the audited commands among the calls, with what run() has returned for them.
  void audit(const std::optional<Principal>& user, const Address& from, const Calls& calls,
             const Result<OutcomePtr>& ran) const;
  /// Where clients of the cluster's port are sent for a group: its primary, or another node while that is down.
  NodeId serving_node(uint32_t group) const;
  void stop();

  const ServiceContext context;
  KeyGroups groups{context};
  LargeCalls large{context, groups};
  Replicas replicas{context, groups};
  Lines lines;
  RequestLimits limits{context.access};

  /// Requests and replies on their way. While it is used up, one connection at a time may gather a large request,
  /// and one a large backlog of replies.
  MemoryShare memory{context.memory_bytes};
  Subscribers subscribers{context, groups, memory};
  Semaphore large_request_turn{1}, backlog_turn{1};
  /// One connection at a time gets a large reply.
  LargeRequests large_replies{context.executor, 0};
  std::vector<Bytes> spare_buffers;

  std::map<uint64_t, Client*> clients;
  Tracking tracking{context, subscribers, clients};
  Sentinel sentinel{context, groups, clients};
  Snapshots snapshots{context, groups};
  ClientActivity activity;
  /// Those that CONFIG SET has changed since the node has started, and that are not replicated.
  std::map<std::string, std::string, std::less<>> settings;
  const Instant started_at = context.executor.now();
  SeenScripts seen_scripts;
  uint64_t accepted = 0, commands = 0, error_replies = 0, blocked = 0;

 private:
  std::optional<Calls> follow_splits(uint32_t& group, const Calls& calls) const;
  const Bytes& name_grants(const Principal& user) const;

  /// By role, as of this AccessState::version().
  mutable std::map<std::string, Bytes> name_grants_;
  mutable uint64_t name_grants_version_ = 0;
};

}  // namespace asterism::keys
