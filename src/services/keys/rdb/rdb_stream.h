// Reads the value of a stream from an RDB file. Pure.
#pragma once

#include "services/keys/rdb/rdb_reader.h"

namespace asterism::rdb {

/// Of one consumer group. They are held in memory, because the file names their consumers only afterwards.
inline constexpr uint64_t pending_entries_max = 4 << 20;

/// `format` is 1 (Redis 5), 2 (7.0), 3 (7.2), 4 (8.6) or 5 (8.8). Calls only Sink::add(). Errors: as read().
Status read_stream(Input& in, int format, Sink& sink);

}  // namespace asterism::rdb
