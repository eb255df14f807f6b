// Record batches of format 2, the only one that clients since Kafka 0.11 write. They are stored and sent as they came;
// a broker changes only their headers.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::kafka {

enum class Compression : uint8_t { none = 0, gzip = 1, snappy = 2, lz4 = 3, zstd = 4 };
/// The defaults are those of the libraries.
struct CompressionLevels {
  int gzip = -1, lz4 = 0, zstd = 3;
};

inline constexpr size_t record_batch_header_bytes = 61;
/// Of a batch, unpacked.
inline constexpr size_t records_bytes_max = 256 << 20;
inline constexpr int64_t no_producer = -1;

struct RecordBatch {
  int64_t base_offset = 0;
  int32_t leader_epoch = -1;
  Compression compression = Compression::none;
  bool log_append_time = false;  // timestamps are the broker's
  bool transactional = false;
  bool control = false;
  int32_t last_offset_delta = 0;
  int64_t base_timestamp = -1, max_timestamp = -1;
  int64_t producer_id = no_producer;
  int16_t producer_epoch = -1;
  int32_t base_sequence = -1;
  int32_t records = 0;  // fewer than its offsets after a compaction, or none
  size_t bytes = 0;     // of the whole batch

  int64_t next_offset() const { return base_offset + last_offset_delta + 1; }
  int32_t last_sequence() const;
};

/// Of an offset or a timestamp and what a client adds to it, which may be any number.
inline int64_t wrapping_sum(int64_t base, int64_t delta) {
  return static_cast<int64_t>(static_cast<uint64_t>(base) + static_cast<uint64_t>(delta));
}

/// Numbers of records are varints in zigzag order.
inline int64_t signed_varint(ByteReader& in) { return from_zigzag(in.varint()); }
inline void put_signed(ByteWriter& out, int64_t value) { out.varint(to_zigzag(value)); }

/// The header of the batch that `in` begins with, which need not be there whole beyond it. Errors: corrupt; unsupported
/// for another format.
Result<RecordBatch> read_batch_header(BytesView in);
/// Whether all of the batch is there, and is what its checksum says.
bool batch_is_whole(const RecordBatch& header, BytesView in);
/// Gives the batch its place in a log.
void place_batch(char* batch, int64_t base_offset, int32_t leader_epoch);
/// Has all of its records carry this time, and renews the checksum.
void stamp_batch(std::span<char> batch, int64_t timestamp_ms);
/// Corrects the latest timestamp that its header names, and renews the checksum.
void set_max_timestamp(std::span<char> batch, int64_t timestamp_ms);
/// Makes it a batch of an idempotent producer, and renews the checksum.
void number_batch(Bytes& batch, int64_t producer_id, int16_t producer_epoch, int32_t base_sequence);
/// Makes it a batch of no producer and no transaction, and renews the checksum.
void disown_batch(Bytes& batch);
/// A batch without records that takes the offsets of this one.
Bytes blank_batch(const RecordBatch& header);
/// Has the batch take `count` offsets, as after a compaction, and renews the checksum.
void stretch_batch(Bytes& batch, int32_t count);

struct Header {
  std::string key;
  std::optional<Bytes> value;
};

struct Record {
  int64_t offset = 0, timestamp = 0;
  std::optional<Bytes> key, value;
  std::vector<Header> headers;
};

/// The records of a whole batch. Errors: corrupt; too_large beyond records_bytes_max.
Result<std::vector<Record>> read_records(BytesView batch);
/// A batch of encoded records, which it compresses. `header.bytes` does not matter.
Bytes assemble_batch(const RecordBatch& header, BytesView records, CompressionLevels levels = {});
/// A whole batch in another codec. Errors: corrupt; too_large where its records have more than `bytes_max` unpacked.
Result<Bytes> recompress_batch(BytesView batch, Compression codec, CompressionLevels levels, size_t bytes_max);
/// A batch of these records, one at least; their offsets do not matter.
Bytes write_batch(const std::vector<Record>& records, Compression compression = Compression::none);

}  // namespace asterism::kafka
