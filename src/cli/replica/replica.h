// The identity and the folder of one replica of `asterism serve`, derived from its options and from the machine.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cli/replica/greeting.h"
#include "front/command/cluster_folder.h"

namespace asterism {

struct ReplicaOptions {
  ClusterOptions cluster;  // the folder, ports, services and their settings
  std::vector<std::string> peers;
  std::vector<std::string> advertised;  // see advertise()
  std::string listen = "0.0.0.0", name, rack, secret_file, log_level = "info";
  int greeting_port = 7001, probe_port = 7072;
  uint32_t most_feature_level = newest_feature_level;
};

struct Replica {
  /// Errors: invalid_argument naming the option; io.
  static Result<Replica> prepare(const ReplicaOptions& options);

  /// Takes the replica's id and place from the seed of its name, and writes node.toml if the configuration changes.
  Status enter(std::string cluster_name, std::vector<MemberConfig> seeds, bool joined);
  /// Returns the replica's greeting without `members`, which only a running node knows.
  Greeting greeting() const;

  /// Has no seeds while the folder belongs to no cluster.
  NodeConfig config;
  bool has_left = false;                     // the replica has left its cluster, but keeps the cluster's name
  std::map<std::string, std::string> peers;  // the host of each peer, by node name
  Address greeting_address, probe_address;
};

}  // namespace asterism
