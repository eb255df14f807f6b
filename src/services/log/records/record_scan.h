// Walks the records of a batch in bounded memory: checks that consumers can read them, finds times, takes samples.
#pragma once

#include "services/log/records/compression.h"

namespace asterism::kafka {

class RecordScan {
 public:
  /// The batch must outlive it, and be whole.
  RecordScan(const RecordBatch& header, BytesView batch, size_t bytes_max = records_bytes_max);

  /// Walks on by Unpacker::piece_bytes at most; false behind the last record. Errors: corrupt, where the records are
  /// not as many as the header says, with rising offsets within the batch, each of the size that it has; too_large.
  Result<bool> step();

  struct Place {
    int64_t offset = 0, timestamp = 0;
  };
  /// To be called before the first step: what to look for, the first record at or after both.
  void look_for(int64_t timestamp, int64_t offset) { wanted_ = Place{offset, timestamp}; }
  const std::optional<Place>& found() const { return found_; }
  /// The first record with the latest timestamp so far, among those at or after the offset that is looked for.
  const std::optional<Place>& latest() const { return latest_; }
  /// The earliest timestamp so far; -1, which stands for none, is left out.
  int64_t earliest() const { return earliest_; }
  bool has_record_without_key() const { return has_record_without_key_; }

  static constexpr size_t sample_bytes_max = 4096;  // of a key and of a value
  static constexpr size_t sample_headers_max = 16, sample_header_bytes_max = 256;
  struct Excerpt {
    int64_t size = -1;  // of the whole; -1: null
    Bytes begin;
  };
  struct Sample {
    Place place;
    Excerpt key, value;
    std::vector<std::pair<Excerpt, Excerpt>> headers;  // the first of them
    int64_t headers_in_all = 0;
  };
  /// Instead of look_for(): samples the records from this offset on. found() is the record behind `count` of them.
  void sample(int64_t offset, int64_t count) {
    samples_wanted_ = static_cast<size_t>(count);
    look_for(INT64_MIN, offset);
  }
  const std::vector<Sample>& samples() const { return samples_; }

 private:
  enum class Field : uint8_t { size, timestamp, offset, key, value, headers, header_key, header_value };

  bool walk(BytesView piece);
  std::optional<uint64_t> read_number(ByteReader& in);
  bool take(int64_t number);
  void begin_record(int64_t offset);
  bool skip(int64_t bytes);
  void keep(int64_t size);
  bool begin_header();

  const RecordBatch header_;
  Unpacker unpacker_;
  std::optional<Place> wanted_, found_, latest_;
  int64_t earliest_ = INT64_MAX;
  bool has_record_without_key_ = false;

  size_t samples_wanted_ = 0;
  std::vector<Sample> samples_;
  bool sampling_ = false;     // the current record is the last of samples_
  Bytes* excerpt_ = nullptr;  // gets the first `excerpt_left_` of the bytes that are passed over
  size_t excerpt_left_ = 0;

  Field field_ = Field::size;  // that comes next, as a number
  uint64_t number_ = 0;        // as far as it was read
  uint32_t shift_ = 0;
  uint64_t skipped_ = 0;  // bytes that are passed over before it
  uint64_t left_ = 0;     // of the record, behind those
  int64_t headers_ = 0;   // that are left of the record
  int32_t records_ = 0;   // that have ended
  int64_t offset_delta_ = -1;
  int64_t timestamp_ = 0;
};

}  // namespace asterism::kafka
