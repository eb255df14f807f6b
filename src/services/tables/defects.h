// Planted bugs of tables.
#pragma once

#include "engine/base/defects.h"

namespace asterism::defect {

/// A coordinator is content with one acknowledgement too few.
inline constexpr Defect quorum_off_by_one{"quorum_off_by_one"};
/// A mutation for a replica that was down is forgotten.
inline constexpr Defect drop_hint{"drop_hint"};
/// A node that starts deletes the rows of tables that it does not know yet.
inline constexpr Defect drop_unknown_tables{"drop_unknown_tables"};
/// Replicas exchange live cells only.
inline constexpr Defect repair_ignores_tombstones{"repair_ignores_tombstones"};
/// A replica serves requests of another epoch.
inline constexpr Defect accept_wrong_epoch{"accept_wrong_epoch"};
/// A replica answers before its log is synced.
inline constexpr Defect acknowledge_before_durable{"acknowledge_before_durable"};
/// A read returns the first answer without comparing digests.
inline constexpr Defect stale_read_repair{"stale_read_repair"};
/// Replicas exchange rows without the deletions of ranges and partitions.
inline constexpr Defect range_tombstones_not_repaired{"range_tombstones_not_repaired"};
/// Writes to a shard that moves go to its old replicas only.
inline constexpr Defect forget_double_write{"forget_double_write"};
/// Tombstones are forgotten at once, although a replica may lack them.
inline constexpr Defect purge_before_all_know{"purge_before_all_know"};
/// An acceptor votes for a ballot below the one that it has promised.
inline constexpr Defect paxos_breaks_promise{"paxos_breaks_promise"};
/// A proposer does not commit the proposal that acceptors report.
inline constexpr Defect paxos_ignores_pending{"paxos_ignores_pending"};
/// Conditions are checked against the rows of the first promise.
inline constexpr Defect paxos_trusts_one_replica{"paxos_trusts_one_replica"};
/// A conditional write has its coordinator's time, even if the one before has a later timestamp.
inline constexpr Defect paxos_trusts_clock{"paxos_trusts_clock"};
/// A counter's leader ignores increments that are not durable yet.
inline constexpr Defect counter_reads_only_store{"counter_reads_only_store"};
/// All replicas add to the same cell of a counter.
inline constexpr Defect counter_shares_cell{"counter_shares_cell"};
/// Mutations that are replayed after a crash get no entries in indexes.
inline constexpr Defect replay_without_indexes{"replay_without_indexes"};
/// A search returns a row that matches on one replica although the others differ.
inline constexpr Defect trust_index_match{"trust_index_match"};
/// A row whose key in a view changes stays under the old key too.
inline constexpr Defect view_keeps_old_key{"view_keeps_old_key"};

inline constexpr Defect of_tables[] = {quorum_off_by_one,        drop_hint,
                                       drop_unknown_tables,      repair_ignores_tombstones,
                                       accept_wrong_epoch,       acknowledge_before_durable,
                                       stale_read_repair,        range_tombstones_not_repaired,
                                       forget_double_write,      purge_before_all_know,
                                       paxos_breaks_promise,     paxos_ignores_pending,
                                       paxos_trusts_one_replica, paxos_trusts_clock,
                                       counter_reads_only_store, counter_shares_cell,
                                       replay_without_indexes,   trust_index_match,
                                       view_keeps_old_key};

}  // namespace asterism::defect
