#include "services/tables/service/table_parts.h"

namespace asterism::tables {

template <class Options>
static Options for_member(Options options, const Member& member) {
  if constexpr (requires { options.self; }) options.self = member.options.self;
  options.defects = member.options.defects;
  return options;
}

TableParts::TableParts(Member& member, Replica& its_replica, Options options)
    : replica(its_replica),
      schema(member.cluster),
      service(member, schema, replica),
      hints(for_member(HintsOptions(), member), member, schema, replica),
      acceptor(member, schema, service, replica),
      counter_leader(member, service, replica),
      coordinator(for_member(options.coordinator, member), member, schema, service, replica, hints, acceptor,
                  counter_leader),
      purger(for_member(options.purger, member), member, schema, service, replica, coordinator),
      anti_entropy(for_member(options.repair, member), member, schema, service, replica, purger),
      mover(member, schema, anti_entropy, hints, coordinator, counter_leader, replica),
      backup(member, schema, replica, service),
      searches(member, schema, service, replica),
      index_keeper(member, schema, replica.indexes()),
      view_writer(member, schema, service, replica, coordinator),
      view_keeper(options.repair.again_after, member, schema, replica, coordinator, view_writer) {
  member.metadata.state().add_section(Schema::section_name, schema);
}

Task<Status> TableParts::rebuild(Instant lost_by, Instant deadline) {
  if (!schema.keyspaces().empty()) co_await sleep_until(lost_by + paxos_round_limit);
  CO_TRY_STATUS(co_await anti_entropy.rebuild(deadline));
  co_return co_await counter_leader.change_id();
}

static void report_caches(MetricsPage& page, const Replica& replica) {
  const RowCache& cache = replica.cache();
  page.counter("asterism_row_cache_hits_total", "Rows found in the row cache.", cache.hits());
  page.counter("asterism_row_cache_misses_total", "Rows not found in the row cache.", cache.misses());
  page.gauge("asterism_row_cache_bytes", "Bytes of the row cache.", static_cast<double>(cache.bytes()));
  const SliceCache& slices = replica.slices();
  page.counter("asterism_slice_cache_hits_total", "Parts of slices found in the slice cache.", slices.hits());
  page.counter("asterism_slice_cache_misses_total", "Parts of slices read from the store.", slices.misses());
  page.gauge("asterism_slice_cache_bytes", "Bytes of the slice cache.", static_cast<double>(slices.bytes()));
}

static void report_paxos(MetricsPage& page, const PaxosProposer::Counters& paxos) {
  const char* help = "Conditional writes coordinated here, by whether their conditions held.";
  page.counter("asterism_paxos_writes_total", help, paxos.applied, {{"applied", "true"}});
  page.counter("asterism_paxos_writes_total", help, paxos.not_applied, {{"applied", "false"}});
  page.counter("asterism_paxos_reads_total", "Serial reads coordinated here.", paxos.reads);
  page.counter("asterism_paxos_refused_total", "Ballots that were refused for a higher one.", paxos.refused);
  page.counter("asterism_paxos_recovered_total", "Unfinished proposals that a later request committed.",
               paxos.recovered);
}

Holdings TableParts::holdings() const {
  uint64_t tables = 0;
  for (const auto& [name, keyspace] : schema.keyspaces()) tables += keyspace.tables.size();
  return {.counts = {{"keyspaces", schema.keyspaces().size()}, {"tables", tables}}};
}

void TableParts::report(MetricsPage& page) {
  const auto& stored = replica.counters();
  page.counter("asterism_replica_writes_total", "Mutations taken by this replica.", stored.writes);
  page.counter("asterism_replica_flushes_total", "Flushes of the table store.", stored.flushes);
  page.gauge("asterism_replica_pending_bytes", "Mutations that wait for the log.",
             static_cast<double>(replica.pending_bytes()));
  page.gauge("asterism_replica_work_per_second",
             "Work of this replica for clients over the last minutes, in reads of a small row a second.",
             service.load().total());
  const auto& requests = coordinator.counters();
  page.counter("asterism_coordinator_writes_total", "Writes coordinated here.", requests.writes);
  page.counter("asterism_coordinator_reads_total", "Reads coordinated here.", requests.reads);
  page.counter("asterism_coordinator_failures_total", "Requests that missed their consistency level.",
               requests.failures);
  page.counter("asterism_coordinator_digest_mismatches_total", "Reads whose replicas differed.",
               requests.digest_mismatches);
  page.counter("asterism_coordinator_speculations_total", "Reads asked of one more replica.", requests.speculations);
  const auto& hinted = hints.counters();
  page.counter("asterism_hints_stored_total", "Mutations kept for replicas that were down.", hinted.stored);
  page.counter("asterism_hints_delivered_total", "Hints delivered.", hinted.delivered);
  page.counter("asterism_hints_dropped_total", "Hints given up.", hinted.dropped);
  page.gauge("asterism_hints_waiting", "Hints that wait.", static_cast<double>(hints.waiting()));
  const auto& compared = anti_entropy.counters();
  page.counter("asterism_anti_entropy_compared_total", "Comparisons of a table's shard with one peer.",
               compared.compared);
  page.counter("asterism_anti_entropy_differing_total", "Comparisons that found a difference.", compared.differing);
  page.counter("asterism_anti_entropy_repaired_total", "Partitions repaired that lacked more than writes in flight.",
               compared.repaired);
  const auto& purged = purger.counters();
  page.counter("asterism_purge_sweeps_total", "Searches of a table's shard for deletions to forget.", purged.sweeps);
  page.counter("asterism_purge_keys_total", "Rows and partitions purged of deletions.", purged.keys);
  const auto& moves = mover.counters();
  page.counter("asterism_mover_caught_up_total", "Phases of moves of shards that this node ended.", moves.caught_up);
  page.counter("asterism_mover_failed_total", "Attempts to catch up with a shard that failed.", moves.failed);
  page.counter("asterism_mover_dropped_ranges_total", "Ranges deleted after they moved away.", moves.dropped_ranges);
  page.counter("asterism_mover_bytes_total", "Bytes of rows that travelled for shards that move here.",
               compared.moved_bytes);
  report_paxos(page, coordinator.paxos().counters());
  report_caches(page, replica);
  searches.report(page);
  index_keeper.report(page);
  view_keeper.report(page);
}

}  // namespace asterism::tables
