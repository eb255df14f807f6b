// The write-ahead log's format as pure functions: records, marks and segment headers. README.md draws it.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "engine/base/bytes.h"
#include "engine/base/id.h"
#include "engine/base/result.h"
#include "engine/storage/position.h"

namespace asterism {

/// The kind of marks, the log's own records: the payload says up to where the log was durable when it was written.
inline constexpr uint8_t mark_kind = 0xff;
inline constexpr size_t record_header_bytes = 21;
inline constexpr size_t mark_bytes = record_header_bytes + 8;
inline constexpr size_t segment_header_bytes = 64;

/// The bytes that a record of this payload takes.
constexpr uint64_t record_bytes(uint64_t payload_bytes) { return record_header_bytes + payload_bytes; }

/// Appends the record that starts at `position` of log `log_id`. Payload: at most max_payload_bytes in all.
void encode_record(Bytes& out, uint64_t log_id, Position position, ShardId owner, uint8_t kind,
                   std::span<const BytesView> payload);
/// Overwrites the mark_bytes bytes at `out` with a mark.
void encode_mark(char* out, uint64_t log_id, Position position, Position durable);

enum class DecodeOutcome : uint8_t { whole, incomplete, damaged };
struct Decoded {
  DecodeOutcome outcome = DecodeOutcome::damaged;
  Record record;       // where whole
  uint64_t bytes = 0;  // whole: what the record took; incomplete: what must be there to decide
};
/// Reads the record that should start at `position` from the first bytes of `in`. Never reads past `in`.
Decoded decode_record(BytesView in, uint64_t log_id, Position position);
/// What a mark says, where `in` begins with a valid mark of this position.
std::optional<Position> decode_mark(BytesView in, uint64_t log_id, Position position);
/// The next place from `from` on that looks like a mark of some log and position; npos if there is none.
size_t find_mark(BytesView in, size_t from);

/// The first bytes of every segment file.
struct SegmentHeader {
  uint64_t log_id = 0;
  uint64_t sequence = 0;   // 1, 2, 3, … without gaps
  Position base;           // of the first byte of the file
  Position previous_base;  // of the segment before, and where it ends; 0 in the first segment ever
  Position previous_end;

  Bytes encode() const;
  /// Errors: corrupt; unsupported for a later version of the format.
  static Result<SegmentHeader> decode(BytesView in);
};

}  // namespace asterism
