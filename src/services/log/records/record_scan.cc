#include "services/log/records/record_scan.h"

#include <algorithm>

namespace asterism::kafka {

RecordScan::RecordScan(const RecordBatch& header, BytesView batch, size_t bytes_max)
    : header_(header),
      unpacker_(header.compression, batch.substr(record_batch_header_bytes, header.bytes - record_batch_header_bytes),
                bytes_max) {}

Result<bool> RecordScan::step() {
  TRY(const BytesView piece, unpacker_.next());
  const bool ended = field_ == Field::size && shift_ == 0 && skipped_ == 0 && records_ == header_.records;
  if (piece.empty() ? !ended : !walk(piece)) return fail(ErrorCode::corrupt, "malformed records");
  return !piece.empty();
}

bool RecordScan::walk(BytesView piece) {
  ByteReader in(piece);
  while (!in.at_end()) {
    const size_t before = in.remaining();
    if (skipped_ > 0) {
      const BytesView passed = in.raw(std::min<uint64_t>(skipped_, before));
      skipped_ -= passed.size();
      if (excerpt_left_ == 0) continue;
      const BytesView kept = passed.substr(0, excerpt_left_);
      *excerpt_ += kept;
      excerpt_left_ -= kept.size();
      continue;
    }
    const std::optional<uint64_t> number = read_number(in);
    const size_t size = before - in.remaining();
    if (in.failed() || (field_ != Field::size && size > left_)) return false;
    if (field_ != Field::size) left_ -= size;
    if (number && !take(from_zigzag(*number))) return false;
  }
  return true;
}

/// None where it goes on in the next piece.
std::optional<uint64_t> RecordScan::read_number(ByteReader& in) {
  if (shift_ == 0 && in.remaining() >= varint_bytes_max) return in.varint();
  while (!in.at_end()) {
    const uint8_t byte = in.u8();
    if (shift_ == 63 && byte > 1) in.fail();
    number_ |= uint64_t{byte & 0x7fu} << shift_;
    shift_ += 7;
    if ((byte & 0x80) != 0) continue;
    shift_ = 0;
    return std::exchange(number_, 0);
  }
  return std::nullopt;
}

bool RecordScan::skip(int64_t bytes) {
  // Below 0: null.
  skipped_ = static_cast<uint64_t>(std::max<int64_t>(bytes, 0));
  if (skipped_ > left_) return false;
  left_ -= skipped_;
  return true;
}

void RecordScan::begin_record(int64_t offset) {
  const Place place{offset, timestamp_};
  if (timestamp_ != -1) earliest_ = std::min(earliest_, timestamp_);
  sampling_ = false;
  if (wanted_ && offset < wanted_->offset) return;
  if (!latest_ || timestamp_ > latest_->timestamp) latest_ = place;
  sampling_ = samples_.size() < samples_wanted_;
  if (sampling_)
    samples_.emplace_back().place = place;
  else if (wanted_ && !found_ && timestamp_ >= wanted_->timestamp)
    found_ = place;
}

/// Adds the field whose size or count was just read to the current sample.
void RecordScan::keep(int64_t size) {
  Sample& sample = samples_.back();
  const auto fill = [&](Excerpt& excerpt, size_t most) {
    excerpt.size = std::max<int64_t>(size, -1);
    excerpt_ = &excerpt.begin;
    excerpt_left_ = std::min(static_cast<size_t>(std::max<int64_t>(size, 0)), most);
  };
  if (field_ == Field::key) fill(sample.key, sample_bytes_max);
  if (field_ == Field::value) fill(sample.value, sample_bytes_max);
  if (field_ == Field::headers) sample.headers_in_all = size;
  if (sample.headers_in_all - headers_ >= static_cast<int64_t>(sample_headers_max)) return;
  if (field_ == Field::header_key) fill(sample.headers.emplace_back().first, sample_header_bytes_max);
  if (field_ == Field::header_value) fill(sample.headers.back().second, sample_header_bytes_max);
}

bool RecordScan::take(int64_t number) {
  if (sampling_) keep(number);
  switch (field_) {
    case Field::size:
      if (number < 0 || records_ == header_.records) return false;
      left_ = static_cast<uint64_t>(number);
      field_ = Field::timestamp;
      return skip(1);  // attributes: none are in use
    case Field::timestamp:
      timestamp_ = header_.log_append_time ? header_.max_timestamp : wrapping_sum(header_.base_timestamp, number);
      field_ = Field::offset;
      return true;
    case Field::offset:
      if (number <= offset_delta_ || number > header_.last_offset_delta) return false;
      offset_delta_ = number;
      begin_record(wrapping_sum(header_.base_offset, number));
      field_ = Field::key;
      return true;
    case Field::key:
      has_record_without_key_ |= number < 0;
      field_ = Field::value;
      return skip(number);
    case Field::value:
      field_ = Field::headers;
      return skip(number);
    case Field::headers:
      headers_ = number;
      return number >= 0 && begin_header();
    case Field::header_key:
      field_ = Field::header_value;
      return number >= 0 && skip(number);
    case Field::header_value:
      --headers_;
      return skip(number) && begin_header();
  }
  return false;
}

/// Or the next record, where none is left of this one.
bool RecordScan::begin_header() {
  field_ = headers_ > 0 ? Field::header_key : Field::size;
  if (headers_ > 0) return true;
  ++records_;
  return left_ == 0;
}

}  // namespace asterism::kafka
