// The catalog as one node uses it: its consensus group, and the latest view of it.
#pragma once

#include "front/groups/service_group.h"
#include "front/service/service.h"
#include "services/swarms/cluster/catalog_machine.h"
#include "services/swarms/wire/magnet.h"

namespace asterism::swarms {

inline constexpr const char *swarms_folder = "swarms", *catalog_scope = "swarms/catalog";

namespace method {
inline constexpr RpcMethod catch_up = 500;   // answers when the node serves what the catalog says
inline constexpr RpcMethod announces = 501;  // one way: changes of the tracker's peers
inline constexpr RpcMethod all_peers = 502;  // the tracker's peers, in the form of changes
inline constexpr RpcMethod status = 503;     // of the node's torrents, as JSON
}  // namespace method

class Catalog {
 public:
  explicit Catalog(ServiceContext& context);

  ServiceGroup& group() { return group_; }
  /// Brings the view up to date. It creates no group. Errors: those of ServiceGroup::query.
  Task<Status> refresh(Instant deadline);
  /// A fresh view, which also has the members' present totals. Errors: those of ServiceGroup::query.
  Task<Result<CatalogView>> read(Instant deadline);
  Task<Result<StoredTorrent>> read_torrent(Bytes id, Instant deadline);

  const CatalogView& view() const { return view_; }
  /// False from the node's start until the first refresh.
  bool is_known() const { return known_ || !group_.id(); }
  /// Finds a hybrid torrent by either hash. Null if the torrent is not the cluster's.
  const CatalogEntry* torrent_of(BytesView swarm) const;
  const std::string* member_with(std::string_view key) const;

  /// The members that serve the port.
  std::vector<const NodeInfo*> nodes_with(const std::string& port) const;
  /// Those of them that are up.
  std::vector<NodeId> nodes_up_with(const std::string& port) const;
  /// All nodes that are up seed a complete torrent; one of them fetches an incomplete one.
  std::vector<NodeId> nodes_of(const CatalogEntry& entry) const;
  /// The compact addresses of those nodes.
  std::vector<Bytes> endpoints_of(BytesView swarm) const;
  /// Whether the URL is that of the cluster's tracker.
  bool is_own_tracker(std::string_view url) const;
  /// The URLs of the cluster's tracker, on a few nodes; `key` is a member's, or empty.
  std::vector<std::string> own_trackers(std::string_view key) const;
  /// Stores the link in the entry. If it names the cluster's trackers, the entry follows them when nodes change.
  void set_link(CatalogEntry& entry, Magnet link) const;
  /// With the cluster's present trackers, if it uses them. Errors: invalid_argument.
  Result<Magnet> link_of(const CatalogEntry& entry) const;

 private:
  ServiceContext& context_;
  ServiceGroup group_;
  CatalogView view_;
  bool known_ = false;
  std::map<Bytes, const CatalogEntry*, std::less<>> swarms_;
  std::map<std::string, std::string, std::less<>> members_;  // by the hash of the key, so that no timing tells a key
};

}  // namespace asterism::swarms
