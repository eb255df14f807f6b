#include "services/log/records/record_batch.h"

#include <algorithm>

#include "engine/base/hash.h"
#include "services/log/records/compression.h"

namespace asterism::kafka {

namespace {

// Where the fields lie. What is before `attributes` has no part in the checksum.
constexpr size_t at_length = 8, at_epoch = 12, at_magic = 16, at_crc = 17, at_attributes = 21, at_last_delta = 23,
                 at_max_timestamp = 35, at_producer_id = 43, at_producer_epoch = 51, at_sequence = 53;
constexpr uint16_t compression_bits = 7, append_time_bit = 8, transactional_bit = 16, control_bit = 32;

std::optional<Bytes> nullable_bytes(ByteReader& in) {
  const int64_t size = signed_varint(in);
  if (size < 0) return std::nullopt;
  return Bytes(in.raw(static_cast<uint64_t>(size)));
}

void put_nullable(ByteWriter& out, const std::optional<Bytes>& bytes) {
  put_signed(out, bytes ? static_cast<int64_t>(bytes->size()) : -1);
  if (bytes) out.raw(*bytes);
}

Record read_record(ByteReader& in, const RecordBatch& batch) {
  Record record;
  in.u8();  // attributes: none are in use
  record.timestamp = batch.log_append_time ? batch.max_timestamp : batch.base_timestamp;
  const int64_t later = signed_varint(in);
  if (!batch.log_append_time) record.timestamp = wrapping_sum(record.timestamp, later);
  record.offset = wrapping_sum(batch.base_offset, signed_varint(in));
  record.key = nullable_bytes(in);
  record.value = nullable_bytes(in);
  const int64_t headers = signed_varint(in);
  if (headers < 0 || static_cast<uint64_t>(headers) > in.remaining()) {
    in.fail();
    return record;
  }
  for (int64_t i = 0; i < headers && !in.failed(); ++i) {
    auto key = nullable_bytes(in);
    record.headers.push_back({key.value_or(""), nullable_bytes(in)});
  }
  return record;
}

Bytes write_record(const Record& record, int64_t base_timestamp, int64_t offset_delta) {
  Bytes bytes;
  ByteWriter out(bytes);
  out.u8(0);
  put_signed(out, record.timestamp - base_timestamp);
  put_signed(out, offset_delta);
  put_nullable(out, record.key);
  put_nullable(out, record.value);
  put_signed(out, static_cast<int64_t>(record.headers.size()));
  for (const Header& header : record.headers) {
    put_nullable(out, header.key);
    put_nullable(out, header.value);
  }
  return bytes;
}

void seal(std::span<char> batch) {
  store_big_endian(batch.data() + at_length, static_cast<int32_t>(batch.size() - at_epoch));
  store_big_endian(batch.data() + at_crc, crc32c(BytesView(batch.data(), batch.size()).substr(at_attributes)));
}

}  // namespace

int32_t RecordBatch::last_sequence() const {
  // Sequences go on at 0 behind the largest number.
  return static_cast<int32_t>((int64_t{base_sequence} + last_offset_delta) & INT32_MAX);
}

Result<RecordBatch> read_batch_header(BytesView bytes) {
  if (bytes.size() > at_magic && bytes[at_magic] != 2)
    return fail(ErrorCode::unsupported, "records in format {} instead of 2", static_cast<int>(bytes[at_magic]));
  ByteReader in(bytes);
  RecordBatch batch;
  batch.base_offset = static_cast<int64_t>(in.u64_be());
  const auto length = static_cast<int32_t>(in.u32_be());
  batch.leader_epoch = static_cast<int32_t>(in.u32_be());
  in.raw(1 + 4);  // format and checksum
  const uint16_t attributes = in.u16_be();
  batch.last_offset_delta = static_cast<int32_t>(in.u32_be());
  batch.base_timestamp = static_cast<int64_t>(in.u64_be());
  batch.max_timestamp = static_cast<int64_t>(in.u64_be());
  batch.producer_id = static_cast<int64_t>(in.u64_be());
  batch.producer_epoch = static_cast<int16_t>(in.u16_be());
  batch.base_sequence = static_cast<int32_t>(in.u32_be());
  batch.records = static_cast<int32_t>(in.u32_be());
  batch.bytes = at_epoch + static_cast<size_t>(std::max(length, 0));
  if (in.failed() || batch.bytes < record_batch_header_bytes || batch.records < 0 || batch.last_offset_delta < 0 ||
      batch.records > int64_t{batch.last_offset_delta} + 1 || (attributes & compression_bits) > 4)
    return fail(ErrorCode::corrupt, "a malformed batch of records");
  batch.compression = static_cast<Compression>(attributes & compression_bits);
  batch.log_append_time = (attributes & append_time_bit) != 0;
  batch.transactional = (attributes & transactional_bit) != 0;
  batch.control = (attributes & control_bit) != 0;
  return batch;
}

bool batch_is_whole(const RecordBatch& header, BytesView in) {
  if (in.size() < header.bytes) return false;
  return crc32c(in.substr(at_attributes, header.bytes - at_attributes)) ==
         load_big_endian<uint32_t>(in.data() + at_crc);
}

void place_batch(char* batch, int64_t base_offset, int32_t leader_epoch) {
  store_big_endian(batch, base_offset);
  store_big_endian(batch + at_epoch, leader_epoch);
}

void stamp_batch(std::span<char> batch, int64_t timestamp_ms) {
  const auto attributes = load_big_endian<uint16_t>(batch.data() + at_attributes);
  store_big_endian(batch.data() + at_attributes, static_cast<uint16_t>(attributes | append_time_bit));
  set_max_timestamp(batch, timestamp_ms);
}

void set_max_timestamp(std::span<char> batch, int64_t timestamp_ms) {
  store_big_endian(batch.data() + at_max_timestamp, timestamp_ms);
  seal(batch);
}

void number_batch(Bytes& batch, int64_t producer_id, int16_t producer_epoch, int32_t base_sequence) {
  store_big_endian(batch.data() + at_producer_id, producer_id);
  store_big_endian(batch.data() + at_producer_epoch, producer_epoch);
  store_big_endian(batch.data() + at_sequence, base_sequence);
  seal(batch);
}

void disown_batch(Bytes& batch) {
  const auto attributes = load_big_endian<uint16_t>(batch.data() + at_attributes);
  store_big_endian(batch.data() + at_attributes, static_cast<uint16_t>(attributes & ~transactional_bit));
  number_batch(batch, no_producer, -1, -1);
}

Bytes blank_batch(const RecordBatch& header) {
  return assemble_batch({.base_offset = header.base_offset,
                         .leader_epoch = header.leader_epoch,
                         .last_offset_delta = header.last_offset_delta,
                         .base_timestamp = header.base_timestamp,
                         .max_timestamp = header.max_timestamp},
                        {});
}

void stretch_batch(Bytes& batch, int32_t count) {
  store_big_endian(batch.data() + at_last_delta, count - 1);
  seal(batch);
}

Result<std::vector<Record>> read_records(BytesView bytes) {
  TRY(const RecordBatch batch, read_batch_header(bytes));
  if (!batch_is_whole(batch, bytes))
    return fail(ErrorCode::corrupt, "a batch of records that its checksum does not fit");
  TRY(const Bytes plain,
      decompress(batch.compression, bytes.substr(record_batch_header_bytes, batch.bytes - record_batch_header_bytes),
                 records_bytes_max));
  ByteReader in(plain);
  std::vector<Record> records;
  for (int32_t i = 0; i < batch.records && !in.failed(); ++i) {
    const int64_t size = signed_varint(in);
    ByteReader one(in.raw(static_cast<uint64_t>(std::max<int64_t>(size, 0))));
    records.push_back(read_record(one, batch));
    if (one.failed() || !one.at_end()) in.fail();
  }
  if (in.failed() || !in.at_end()) return fail(ErrorCode::corrupt, "malformed records");
  return records;
}

Bytes assemble_batch(const RecordBatch& header, BytesView records, CompressionLevels levels) {
  auto attributes = static_cast<uint16_t>(header.compression);
  if (header.log_append_time) attributes |= append_time_bit;
  if (header.transactional) attributes |= transactional_bit;
  if (header.control) attributes |= control_bit;
  Bytes batch;
  ByteWriter out(batch);
  out.u64_be(static_cast<uint64_t>(header.base_offset));
  out.u32_be(0);  // the length
  out.u32_be(static_cast<uint32_t>(header.leader_epoch));
  out.u8(2);      // the format
  out.u32_be(0);  // the checksum
  out.u16_be(attributes);
  out.u32_be(static_cast<uint32_t>(header.last_offset_delta));
  out.u64_be(static_cast<uint64_t>(header.base_timestamp));
  out.u64_be(static_cast<uint64_t>(header.max_timestamp));
  out.u64_be(static_cast<uint64_t>(header.producer_id));
  out.u16_be(static_cast<uint16_t>(header.producer_epoch));
  out.u32_be(static_cast<uint32_t>(header.base_sequence));
  out.u32_be(static_cast<uint32_t>(header.records));
  out.raw(compress(header.compression, records, levels));
  seal(batch);
  return batch;
}

Result<Bytes> recompress_batch(BytesView batch, Compression codec, CompressionLevels levels, size_t bytes_max) {
  TRY(RecordBatch header, read_batch_header(batch));
  TRY(const Bytes plain, decompress(header.compression, batch.substr(record_batch_header_bytes), bytes_max));
  header.compression = codec;
  return assemble_batch(header, plain, levels);
}

Bytes write_batch(const std::vector<Record>& records, Compression compression) {
  const auto last = static_cast<int64_t>(records.size()) - 1;
  const int64_t base_timestamp = records.front().timestamp;
  Bytes plain;
  ByteWriter body(plain);
  int64_t latest = base_timestamp;
  for (int64_t i = 0; i <= last; ++i) {
    const Record& record = records[static_cast<size_t>(i)];
    const Bytes one = write_record(record, base_timestamp, i);
    put_signed(body, static_cast<int64_t>(one.size()));
    body.raw(one);
    latest = std::max(latest, record.timestamp);
  }
  return assemble_batch({.compression = compression,
                         .last_offset_delta = static_cast<int32_t>(last),
                         .base_timestamp = base_timestamp,
                         .max_timestamp = latest,
                         .records = static_cast<int32_t>(records.size())},
                        plain);
}

}  // namespace asterism::kafka
