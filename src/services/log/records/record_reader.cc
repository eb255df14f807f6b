#include "services/log/records/record_reader.h"

namespace asterism::kafka {

static std::unexpected<asterism::Error> malformed_records() { return fail(ErrorCode::corrupt, "malformed records"); }

RecordReader::RecordReader(const RecordBatch& header, BytesView batch)
    : header_(header),
      unpacker_(header.compression, batch.substr(record_batch_header_bytes, header.bytes - record_batch_header_bytes),
                records_bytes_max) {}

Result<BytesView> RecordReader::take(size_t bytes) {
  joined_.clear();
  while (joined_.size() + piece_.size() < bytes) {
    joined_ += piece_;
    TRY(piece_, unpacker_.next());
    if (piece_.empty()) return malformed_records();
  }
  const BytesView rest = piece_.substr(0, bytes - joined_.size());
  piece_.remove_prefix(rest.size());
  if (joined_.empty()) return rest;
  joined_ += rest;
  return BytesView(joined_);
}

Result<int64_t> RecordReader::take_size() {
  Bytes number;
  do {
    TRY(const BytesView byte, take(1));
    number += byte;
  } while ((number.back() & 0x80) != 0 && number.size() < varint_bytes_max);
  ByteReader in(number);
  const int64_t size = signed_varint(in);
  if (in.failed() || size < 0) return malformed_records();
  return size;
}

Result<std::optional<RecordView>> RecordReader::next() {
  if (records_ == header_.records) return std::nullopt;
  ++records_;
  TRY(const int64_t size, take_size());
  TRY(const BytesView encoded, take(static_cast<size_t>(size)));
  ByteReader in(encoded);
  in.u8();  // attributes: none are in use
  RecordView record;
  const int64_t later_ms = signed_varint(in);
  record.timestamp = header_.log_append_time ? header_.max_timestamp : wrapping_sum(header_.base_timestamp, later_ms);
  record.offset = static_cast<uint64_t>(wrapping_sum(header_.base_offset, signed_varint(in)));
  record.content = encoded.substr(encoded.size() - in.remaining());
  if (const int64_t key_bytes = signed_varint(in); key_bytes >= 0)
    record.key = in.raw(static_cast<uint64_t>(key_bytes));
  record.has_value = signed_varint(in) >= 0;
  if (in.failed()) return malformed_records();
  return record;
}

}  // namespace asterism::kafka
