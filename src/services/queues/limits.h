// The limits of queues (docs/services/queues/limits.md), and the constants that their parts share.
#pragma once

#include <cstddef>

#include "engine/base/time.h"
#include "engine/cluster/feature_level.h"

namespace asterism::queues {

/// Hold and CutRequest: a backup reads all queues as of one moment.
inline constexpr FeatureLevel backup_cut_feature_level = 20;
/// A virtual host can be protected from deletion.
inline constexpr FeatureLevel protected_vhost_feature_level = 20;

namespace method {
inline constexpr uint16_t groups = 700;
inline constexpr uint16_t holders = 701;       // answers with the ids of the node's holders, each u64
inline constexpr uint16_t direct_reply = 702;  // broker/direct_replies.h
inline constexpr uint16_t clients = 703;       // broker/clients.h
inline constexpr uint16_t backup_cut = 704;    // admin/backup_cut.h
}  // namespace method

// Replicas must agree on these: a change needs a feature level.

/// Before any split.
inline constexpr uint32_t group_count = 16;
/// The id of a local queue is this plus the index of the metadata log's entry that has placed it.
inline constexpr uint64_t first_local_id = uint64_t{1} << 62;
constexpr bool is_local_id(uint64_t queue) { return queue >= first_local_id; }
inline constexpr size_t group_queues_max = 8192;
inline constexpr size_t queue_consumers_max = 10'000;
inline constexpr Duration deduplication_time = 5min, lease_max = 12h;
/// `status` names a message that has returned so often.
inline constexpr uint64_t poison_returns = 100;
inline constexpr int group_poisons_max = 4;
/// A queue remembers how far so many views have written.
inline constexpr int sink_writers_max = 32;
/// Of a binding of a consistent-hash exchange.
inline constexpr uint32_t hash_weight_max = 1'000'000;
inline constexpr size_t vhosts_max = 1000;
/// Of all exchanges and bindings: their names and arguments, and definition_weight for each.
inline constexpr size_t topology_bytes_max = 24 << 20, definition_weight = 200;
/// A compiled regular expression counts so much towards topology_bytes_max.
inline constexpr size_t pattern_weight = 4 << 10;
inline constexpr size_t vhost_policies_max = 256;
/// With its properties such a body fits into one command of a group. A longer one is **large**, and lies in pieces.
inline constexpr size_t inline_body_bytes_max = 15 << 20, body_piece_bytes = 1 << 20;

/// Unacknowledged messages of a consumer that has named no prefetch; of one that has.
inline constexpr uint32_t window_max = 5000, prefetch_max = 65'535;
/// Messages in one request of `asterism queue publish`.
inline constexpr size_t published_at_once_max = 1000;
inline constexpr size_t name_bytes_max = 255;
inline constexpr size_t arguments_bytes_max = 16 << 10;
inline constexpr size_t body_bytes_max = 128 << 20;
inline constexpr size_t properties_bytes_max = (128 << 10) - 32;

/// After this time without an outcome a client is disconnected, so that it tries another node.
inline constexpr Duration request_limit = 15s;

}  // namespace asterism::queues
