// What replicas of `asterism serve` tell one another before they are members, and how a new replica acts on that.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "front/config/node_config.h"

namespace asterism {

struct Greeting {
  MemberConfig sender;  // without an id
  uint16_t http_port = 0;
  std::vector<std::string> peers;  // the names of the nodes in its --peers, ascending
  /// Empty if the sender's folder has never belonged to a cluster.
  std::string cluster_name;
  /// The cluster's founders. Empty unless the sender is one of them.
  std::vector<MemberConfig> founders;
  /// The first node of each machine that is a member or is joining. Empty while the sender does not serve.
  std::vector<MemberConfig> members;
  bool has_served = false;
};

std::string format_greeting(const Greeting& greeting);
/// Errors: corrupt.
Result<Greeting> parse_greeting(std::string_view json);

/// What a replica with an empty folder does next.
struct ReplicaStep {
  enum class Kind : uint8_t { wait, ask_to_join, start };
  Kind kind = Kind::wait;
  std::string waits_for{};  // what the replica waits for, in words
  size_t peer = 0;          // the index of the peer to ask
  /// For Kind::start: the cluster to start in. The seeds include the replica itself.
  std::string cluster_name{};
  std::vector<MemberConfig> seeds{};
  bool joined = false;
};

/// `answers` has an entry for each of `own.peers`, empty for a silent peer and for the replica itself. Only the first
/// peer founds a cluster, named `new_name`, and only if no other peer has one. The others then find themselves among
/// the founders, as does a founder that has lost its disk. The engine tells these cases apart
/// (engine/cluster/founding.h).
ReplicaStep next_replica_step(const Greeting& own, const std::vector<std::optional<Greeting>>& answers,
                              const std::string& new_name);

}  // namespace asterism
