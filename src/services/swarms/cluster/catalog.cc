#include "services/swarms/cluster/catalog.h"

#include "engine/base/hash.h"
#include "services/swarms/peer/tracker_client.h"
#include "services/swarms/wire/digest.h"
#include "services/swarms/wire/endpoint.h"
#include "services/swarms/wire/magnet.h"

namespace asterism::swarms {

constexpr size_t own_trackers_max = 5;

Catalog::Catalog(ServiceContext& context)
    : context_(context),
      group_(
          context.member, {.section = "swarms", .scope = catalog_scope, .folder = swarms_folder},
          [](StateStore& store, ShardId id) { return std::make_shared<CatalogMachine>(store, id); },
          [this](Bytes question) { return finished(group_.machine<CatalogMachine>()->answer(question)); }) {}

Task<Status> Catalog::refresh(Instant deadline) {
  // A query would create the group.
  if (!group_.id()) co_return Status();
  query::View query;
  if (known_) query.known_revision = view_.revision;
  CO_TRY(const Bytes answer, co_await group_.query(encode_query(query), deadline));
  // The catalog still has the known revision.
  if (answer.empty()) co_return Status();
  CO_TRY(CatalogView latest, CatalogView::decode(answer));
  // A concurrent refresh has brought this view or a later one.
  if (known_ && latest.revision <= view_.revision) co_return Status();
  view_ = std::move(latest);
  known_ = true;
  swarms_.clear();
  members_.clear();
  for (const auto& [id, entry] : view_.torrents)
    for (const Bytes& swarm : parse_magnet(entry.link).value_or(Magnet()).swarms()) swarms_[swarm] = &entry;
  for (const TrackerMember& member : view_.members) members_[sha1(member.key)] = member.name;
  co_return Status();
}

Task<Result<CatalogView>> Catalog::read(Instant deadline) {
  if (!group_.id()) co_return CatalogView();
  CO_TRY(const Bytes answer, co_await group_.query(encode_query(query::View{}), deadline));
  co_return CatalogView::decode(answer);
}

Task<Result<StoredTorrent>> Catalog::read_torrent(Bytes id, Instant deadline) {
  CO_TRY(const Bytes answer, co_await group_.query(encode_query(query::Torrent{std::move(id)}), deadline));
  co_return StoredTorrent::decode(answer);
}

const CatalogEntry* Catalog::torrent_of(BytesView swarm) const {
  const auto found = swarms_.find(swarm);
  return found == swarms_.end() ? nullptr : found->second;
}

const std::string* Catalog::member_with(std::string_view key) const {
  const auto found = members_.find(sha1(key));
  return found == members_.end() ? nullptr : &found->second;
}

std::vector<const NodeInfo*> Catalog::nodes_with(const std::string& port) const {
  std::vector<const NodeInfo*> all;
  for (const auto& [id, node] : context_.member.cluster.nodes())
    if (node.port(port) != 0) all.push_back(&node);
  return all;
}

std::vector<NodeId> Catalog::nodes_up_with(const std::string& port) const {
  std::vector<NodeId> up = context_.member.nodes_up();
  std::erase_if(up, [&](NodeId id) { return context_.member.cluster.nodes().at(id).port(port) == 0; });
  return up;
}

std::vector<NodeId> Catalog::nodes_of(const CatalogEntry& entry) const {
  std::vector<NodeId> all = nodes_up_with("torrent");
  if (entry.complete || all.empty()) return all;
  return {std::ranges::max(all, {}, [&](NodeId node) { return xxh3(entry.id, node.value); })};
}

/// Compact lists of peers cannot hold a host name, so a node that advertises one is listed with its own address.
static Bytes peer_endpoint(const NodeInfo& node) {
  Bytes advertised = compact(node.client_address("torrent"));
  return advertised.empty() ? compact({node.host, node.port("torrent")}) : advertised;
}

std::vector<Bytes> Catalog::endpoints_of(BytesView swarm) const {
  std::vector<Bytes> all;
  if (const CatalogEntry* entry = torrent_of(swarm))
    for (const NodeId node : nodes_of(*entry))
      if (Bytes endpoint = peer_endpoint(context_.member.cluster.nodes().at(node)); !endpoint.empty())
        all.push_back(std::move(endpoint));
  return all;
}

bool Catalog::is_own_tracker(std::string_view url) const {
  const Address address = address_of_url(url).value_or(Address());
  return std::ranges::any_of(nodes_with("tracker"),
                             [&](const NodeInfo* node) { return node->client_address("tracker") == address; });
}

std::vector<std::string> Catalog::own_trackers(std::string_view key) const {
  std::vector<std::string> urls;
  for (const NodeInfo* node : nodes_with("tracker"))
    if (urls.size() < own_trackers_max)
      urls.push_back(fmt::format("http://{}/{}{}announce", node->client_address("tracker").to_string(), key,
                                 key.empty() ? "" : "/"));
  return urls;
}

void Catalog::set_link(CatalogEntry& entry, Magnet link) const {
  const std::vector<std::string> own = own_trackers("");
  entry.uses_own_trackers =
      !own.empty() && own.size() <= link.trackers.size() && std::equal(own.begin(), own.end(), link.trackers.begin());
  if (entry.uses_own_trackers) link.trackers.erase(link.trackers.begin(), link.trackers.begin() + std::ssize(own));
  entry.link = link.to_string();
}

Result<Magnet> Catalog::link_of(const CatalogEntry& entry) const {
  TRY(Magnet link, parse_magnet(entry.link));
  if (!entry.uses_own_trackers) return link;
  const std::vector<std::string> own = own_trackers("");
  link.trackers.insert(link.trackers.begin(), own.begin(), own.end());
  return link;
}

}  // namespace asterism::swarms
