// Every node answers as a Sentinel that watches the standalone server. It decides nothing: it tells who the primary is.
#pragma once

#include "services/keys/redis/groups.h"

namespace asterism::keys {

class Client;

Status check_sentinel_names(std::string_view names);
inline constexpr ServiceSetting sentinel_names_setting{
    .name = "redis_sentinel_names",
    .standard = "mymaster",
    .check = check_sentinel_names,
    .option = "--redis-sentinel-names",
    .help = "The names, with commas, that SENTINEL MASTERS lists; the other commands take any name"};

/// Used by one core. The arguments must outlive it.
class Sentinel {
 public:
  Sentinel(const ServiceContext& context, KeyGroups& groups, const std::map<uint64_t, Client*>& clients);

  /// Where clients are sent: the primary, or another node while that is down. While is_cut_off(), the last primary that
  /// this node has heard of.
  Address master() const;
  /// This node reaches no majority of the replicas, so it cannot tell which node serves.
  bool is_cut_off() const;
  /// Those of the setting, and the first few others that clients have asked for.
  const std::vector<Bytes>& names() const { return names_; }
  void note_name(BytesView name);
  /// Publishes +switch-master to the clients of Sentinel's port, for as long as one has a subscription.
  void watch();
  std::string info_lines() const;
  /// The nodes that have Sentinel's port, without this one.
  std::vector<const NodeInfo*> others() const;

  void stop() { tasks_.cancel(); }

 private:
  /// Null if that node's machine lacks the standalone server's port.
  const NodeInfo* with_port(NodeId id) const;
  std::vector<Client*> subscribers() const;
  Task<void> follow_master(Address known);

  const ServiceContext& context_;
  KeyGroups& groups_;
  const std::map<uint64_t, Client*>& clients_;
  std::vector<Bytes> names_;
  TaskGroup tasks_;
};

}  // namespace asterism::keys
