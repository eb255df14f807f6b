// The coordinator's part in counters: one replica adds the increments, then the others get its sums.
#include "engine/runtime/in_parallel.h"
#include "services/tables/coordinator/coordinator.h"
#include "services/tables/replica/tally.h"

namespace asterism::tables {

/// Sums have paths, which increments lack, and must fit into a mutation.
constexpr size_t increments_bytes_max = Mutation::max_bytes / 2;

Task<Served<void>> Coordinator::increment(std::vector<TableMutation> increments, Consistency consistency,
                                          Instant deadline) {
  for (const TableMutation& each : increments)
    if (const size_t size = each.mutation.encoded().size(); size > increments_bytes_max)
      co_return std::unexpected(too_large(size, increments_bytes_max));
  if (increments.size() == 1) co_return co_await increment_partition(increments.front(), consistency, deadline);

  constexpr size_t partitions_at_once = 256;
  Served<void> outcome = co_await in_parallel_until_error<Served<void>>(
      increments.size(), partitions_at_once,
      [&](size_t i) { return increment_partition(increments[i], consistency, deadline); });
  if (!outcome) something_done(outcome.error());
  co_return outcome;
}

Task<Served<void>> Coordinator::increment_partition(const TableMutation& increments, Consistency consistency,
                                                    Instant deadline) {
  auto permit = requests_.try_acquire();
  if (!permit) co_return std::unexpected(too_many_requests());
  Served<Sums> sums = co_await add_at_a_leader(increments, consistency, deadline);
  if (!sums) {
    ++counters_.failures;
    co_return std::unexpected(std::move(sums.error()));
  }
  permit.reset();
  Served<void> served = co_await write_encoded(increments.table, std::move(sums->mutation), consistency, deadline,
                                               {.stored_at = sums->leader});
  if (!served) something_done(served.error());
  co_return served;
}

/// Asks another replica only if the one before has certainly added nothing.
Task<Served<Coordinator::Sums>> Coordinator::add_at_a_leader(const TableMutation& increments, Consistency consistency,
                                                             Instant deadline) {
  const Bytes& encoded = increments.mutation.encoded();
  while (true) {
    const uint64_t known = metadata_.applied_index();
    const Served<Route> route = route_to_live(*increments.table, MutationView::token_of(encoded), consistency);
    if (!route && co_await waited_for_first_ping(route.error(), deadline)) continue;
    if (!route) co_return std::unexpected(route.error());
    std::vector<NodeId> leaders = cluster_.shard(route->view.shards.front().first)->replicas;
    std::erase_if(leaders, [this](NodeId node) { return !liveness_.up(node); });
    sort_nearest_first(leaders, options_.self, cluster_.ring().places());

    Tally errors;
    bool added_nothing = true;
    for (size_t i = 0; i < leaders.size() && added_nothing; ++i) {
      Result<Bytes> sums = co_await counter_leader_.add_at(leaders[i], route->view, encoded, deadline);
      if (sums) co_return Sums{.leader = leaders[i], .mutation = std::move(*sums)};
      errors.count_error(leaders[i], sums.error());
      added_nothing = CounterLeader::added_nothing(sums.error());
    }
    if (added_nothing && errors.wrong_epoch && co_await metadata_.applied(known + 1, deadline)) continue;
    errors.expect(route->requirement);
    RequestFailure failed = errors.describe(consistency, cluster_);
    something_done(failed);
    co_return std::unexpected(std::move(failed));
  }
}

}  // namespace asterism::tables
