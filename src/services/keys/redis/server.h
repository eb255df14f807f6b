// What all Redis clients of one node share.
#pragma once

#include "front/access/request_limits.h"
#include "front/clients/memory_share.h"
#include "services/keys/redis/lines.h"
#include "services/keys/redis/replicas.h"
#include "services/keys/redis/subscribers.h"

namespace asterism::keys {

class Client;

/// Permissions are granted on a database by its number, and on all channels together.
inline constexpr std::string_view database_resources = "databases", channel_resources = "channels";
inline constexpr const char *standalone_port = "redis", *cluster_port = "redis_cluster";
/// Whose commands, replies and errors it follows.
inline constexpr std::string_view redis_version = "7.0.15";

/// Used by one core.
struct Server {
  static constexpr size_t connections_max = 10'000;

  explicit Server(ServiceContext given) : context(std::move(given)) {}

  /// Calls with the rights of this user; without one, with all.
  Calls begin_calls(const std::optional<Principal>& user) const;
  /// Reads or writes as the requests demand. Errors: those of KeyGroups.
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
  Replicas replicas{context, groups};
  Lines lines;
  RequestLimits limits{context.access};

  /// Requests and replies on their way. While it is used up, one connection at a time may gather a large request,
  /// and one a large backlog of replies.
  MemoryShare memory{context.memory_bytes};
  Subscribers subscribers{context, groups, memory};
  Semaphore large_request_turn{1}, backlog_turn{1};
  std::vector<Bytes> spare_buffers;

  std::map<uint64_t, Client*> clients;
  /// CONFIG SET has changed them, on this node. None has an effect.
  std::map<std::string_view, std::string> settings;
  const Instant started_at = context.executor.now();
  uint64_t accepted = 0, commands = 0, blocked = 0;
};

}  // namespace asterism::keys
