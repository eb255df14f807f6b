#include "services/tables/index/search_route.h"

#include "engine/cluster/spread.h"
#include "services/tables/replica/tally.h"

namespace asterism::tables {

constexpr size_t max_shards_of_search = 1024;

static std::unexpected<RequestFailure> invalid_search(std::string message) {
  return std::unexpected(failure(RequestFailure::Kind::invalid, std::move(message)));
}

Served<std::vector<NodeId>> SearchRouter::choose(const Shard& shard) const {
  const Result<Requirement> requirement = require(consistency, shard, false, member.cluster, datacenter);
  if (!requirement) return invalid_search(requirement.error().message);
  if (auto unavailable = too_few_up(*requirement, consistency, member.liveness))
    return std::unexpected(std::move(*unavailable));
  const NodeId self = member.options.self;
  std::vector<NodeId> chosen;
  for (const Quorum& quorum : requirement->quorums) {
    std::vector<NodeId> up = quorum.nodes;
    std::erase_if(up, [this](NodeId node) { return !member.liveness.up(node); });
    // One order for all shards keeps the asked nodes few. It differs between coordinators, which spreads the load.
    std::ranges::sort(up, {}, [self](NodeId node) { return std::pair(node < self, node); });
    sort_nearest_first(up, self, member.cluster.ring().places());
    for (NodeId node : avoided)
      if (std::erase(up, node) > 0) up.push_back(node);
    for (NodeId node : std::span(up).first(quorum.required))
      if (std::ranges::count(chosen, node) == 0) chosen.push_back(node);
  }
  return chosen;
}

static bool have_same_replicas(const Shard& a, const Shard& b) {
  return !a.moving() && !b.moving() && std::ranges::is_permutation(a.replicas, b.replicas);
}

Served<SearchRoute> SearchRouter::route(const Table& table, const Slice& range) const {
  ByteReader first_key(range.from);
  first_key.u32_be();
  auto token = static_cast<int64_t>(first_key.u64_be() ^ (uint64_t{1} << 63));
  if (first_key.failed()) return invalid_search("a range of malformed keys");
  SearchRoute route;
  Bytes from = range.from;
  const Shard* previous = nullptr;
  for (size_t shards = 0; from < range.to && shards < max_shards_of_search; ++shards) {
    const Shard* shard = member.cluster.find(table.keyspace, token);
    if (shard == nullptr) return invalid_search("the table was dropped");
    if (previous == nullptr || !have_same_replicas(*previous, *shard)) {
      Served<std::vector<NodeId>> asked = choose(*shard);
      if (!asked && previous != nullptr) break;  // the shards before this one may fill the query's limit
      if (!asked) return std::unexpected(std::move(asked.error()));
      route.stretches.push_back({.to = {}, .asked = std::move(*asked)});
    }
    SearchRoute::Stretch& stretch = route.stretches.back();
    const bool ends_ring = token > shard->range.to || shard->range.to == INT64_MAX;
    if (!ends_ring) token = shard->range.to + 1;
    stretch.to = ends_ring ? range.to : std::min(range.to, token_key(table.number, token));
    for (NodeId node : stretch.asked) {
      SearchRoute::Part& part = route.parts[node];
      part.view.metadata_index = schema.version_index();
      part.view.shards.emplace_back(shard->id, shard->epoch);
      if (part.ranges.empty() || part.ranges.back().to != from) part.ranges.push_back({.from = from, .to = {}});
      part.ranges.back().to = stretch.to;
    }
    from = stretch.to;
    previous = shard;
  }
  ASSERT(!route.stretches.empty());
  return route;
}

}  // namespace asterism::tables
