// The entries of a partition's log that are no batches. Internal to Partition.
#pragma once

#include "engine/group/kept_log.h"
#include "services/log/records/record_batch.h"

namespace asterism::log::partition_entry {

// Their first bytes. A batch begins with its offset, which is never so large.

/// Then an offset, as a varint.
inline constexpr char cut_mark = '\xff';
/// Then compacted batches.
inline constexpr char chunk_mark = '\xfe';
/// Then a CompactedPrefix and the Producers of that time, with their transactions if they have any.
inline constexpr char prefix_mark = '\xfd';
/// Then a page of the AbortedIndex.
inline constexpr char aborted_mark = '\xfc';

inline bool is_command(BytesView payload) {
  return payload.starts_with(cut_mark) || payload.starts_with(chunk_mark) || payload.starts_with(prefix_mark) ||
         payload.starts_with(aborted_mark);
}

inline group::EntryShape measure(BytesView payload) {
  if (is_command(payload)) return {};
  const auto batch = kafka::read_batch_header(payload);
  if (!batch) return {};
  return {static_cast<uint32_t>(batch->last_offset_delta) + 1, batch->max_timestamp};
}

}  // namespace asterism::log::partition_entry
