// The requests of `asterism torrent` and of the console: POST /swarms/NAME with a JSON object.
#pragma once

#include "front/service/json_router.h"
#include "services/swarms/cluster/node_torrents.h"
#include "services/swarms/peer/maker.h"

namespace asterism::swarms {

/// An error is answered as {"error": words, "code": its name}.
class SwarmRoutes {
 public:
  /// Torrents that are being made on this node, and results that are kept.
  static constexpr size_t makings_max = 4, results_kept = 16;

  SwarmRoutes(ServiceContext& context, Catalog& catalog, NodeTorrents& torrents)
      : context_(context), catalog_(catalog), torrents_(torrents), makers_(context.executor) {}
  std::vector<ServiceRoute> routes();
  void stop() { makers_.cancel(); }

 private:
  struct Order;
  using Answer = Task<Result<boost::json::object>>;
  struct Making {
    std::string user;
    MakeProgress progress{};
    std::optional<Result<boost::json::object>> result{};
  };

  Answer list(Order order);
  Task<Result<Bytes>> show(Order order);
  Answer make(Order order);
  Answer making(Order order);
  Answer get(Order order);
  Answer remove(Order order);
  Answer members(Order order);

  Answer make_and_seed(Order order, MakeOptions options, std::string folder, MakeProgress& progress);
  /// For a repeated `get`: takes over the metainfo that the catalog has, and the completion if it still holds.
  Task<Status> keep_known(CatalogEntry& entry, StoredTorrent& stored);
  Task<Result<CatalogEntry>> find(const Order& order, Permission permission);
  /// Ends when the nodes that answer have followed the change.
  Task<Status> change(CatalogCommand command);
  Task<Status> set_rate_limits(const Order& order, CatalogEntry& entry);
  Task<Status> add_torrent(command::AddTorrent add);
  Instant deadline() const;

  ServiceContext& context_;
  Catalog& catalog_;
  NodeTorrents& torrents_;
  std::map<uint64_t, Making> makings_;
  TaskGroup makers_;
};

}  // namespace asterism::swarms
