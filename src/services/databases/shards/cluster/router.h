// This node's sessions with sharded databases, and what other nodes ask about them.
#pragma once

#include "services/databases/shards/cluster/gather_sockets.h"
#include "services/databases/shards/routing/deadlocks.h"
#include "services/databases/shards/session/routed_session.h"

namespace asterism::databases::shards {

class Router final : public ShardRouter {
 public:
  /// The references must outlive the router, and the gateway's sessions must end before it does.
  Router(const ServiceContext& context, Groups& groups, Servers& servers, Sessions& sessions, Gateway& gateway);
  ~Router() { gateway_.stop(); }
  void stop();

  Task<Status> serve(Sessions::Client& client, std::vector<Directory::Entry> shards, bool is_for_replicas) override;

 private:
  std::shared_ptr<ShardedDatabase> database_of(const Directory::Entry& first);
  Result<Bytes> note_layout_change(BytesView request);
  void end_links_of_others(const google::protobuf::RepeatedField<uint32_t>& told);
  Task<Result<Bytes>> hold_shard(Bytes request);
  Bytes list_loads(std::string_view database) const;
  Task<Result<Bytes>> cancel(Bytes packet);
  Status connect_gatherer(const proto::GatherLogin& login, std::shared_ptr<Stream> stream);
  Bytes list_spanning(std::string_view database) const;
  Task<void> watch_deadlocks();
  Task<void> end_deadlocks(std::shared_ptr<ShardedDatabase> database);
  Task<std::map<Process, uint64_t>> find_spanning(std::string database);

  const ServiceContext& context_;
  Groups& groups_;
  Servers& servers_;
  Gateway& gateway_;
  std::map<std::string, std::shared_ptr<ShardedDatabase>, std::less<>> databases_;
  std::map<uint64_t, RoutedSession*> sessions_;  // by their secrets
  GatherSockets gather_sockets_;
  TaskGroup watching_;
};

}  // namespace asterism::databases::shards
