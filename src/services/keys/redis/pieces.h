// Requests and replies that exceed an entry of the log, as numbered pieces in a group's map. Pure.
#pragma once

#include "engine/base/time.h"
#include "engine/storage/ordered_map.h"

namespace asterism::keys::pieces {

/// Only the last piece of an id has fewer.
inline constexpr size_t bytes_each = 1 << 20;
/// Pieces are removed after this time if the node of their client has died.
inline constexpr Duration lifetime = 600s;

inline uint64_t count_for(uint64_t bytes) { return (bytes + bytes_each - 1) / bytes_each; }

// Errors of all: those of the map.

Status store(OrderedMap& map, uint64_t id, BytesView whole);
/// Errors also: not_found.
Result<Bytes> read(const OrderedMap& map, uint64_t id, uint64_t index);
Result<Bytes> join(const OrderedMap& map, uint64_t id, uint64_t count);
Status remove(OrderedMap& map, uint64_t id, uint64_t count);

}  // namespace asterism::keys::pieces
