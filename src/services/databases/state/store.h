// The replicated state of an instance: its primary, its base backup and its WAL. Pure. See docs/design/databases.md.
#pragma once

#include "engine/storage/ordered_map.h"
#include "services/databases/state/databases.pb.h"

namespace asterism::databases {

using proto::Command;
using proto::Instance;

/// Of the WAL in one read, and about that of a piece of a base backup.
inline constexpr size_t piece_bytes = 256 << 10;

Result<Instance> read_instance(const OrderedMap& map);
/// `instance` is what the map holds. Errors, which change nothing: wrong_epoch, invalid_argument, unsupported.
Result<Instance> apply_command(OrderedMap& map, Instance instance, const Command& command);

inline uint32_t latest_timeline(const Instance& instance) { return instance.switches_size() + 1; }
/// `timeline`: from 1 to the latest.
uint64_t timeline_end(const Instance& instance, uint32_t timeline);
inline bool is_vacant(const Instance& instance) { return instance.primary() == 0 && !instance.is_restoring(); }
/// Whether the WAL behind the base backup has grown so long that a new one should replace both.
bool is_base_due(const Instance& instance);

/// At least one byte, and all of one timeline. Errors: not_found.
Result<Bytes> read_wal(const OrderedMap& map, const Instance& instance, uint64_t position, size_t bytes_max);
/// Whether no whole record follows the position, at which a record ends. Errors: not_found.
Result<bool> is_behind_last_record(const OrderedMap& map, const Instance& instance, uint64_t position);
/// Errors: not_found.
Result<Bytes> read_piece(const OrderedMap& map, const proto::Base& base, uint64_t number);

}  // namespace asterism::databases
