// Finds where the whole records of a CSV file end, which only a reader of all their quotes can tell.
#pragma once

#include "engine/base/csv.h"

namespace asterism::jobs {

class RecordEnds {
 public:
  /// A record begins at `offset` of the file.
  RecordEnds(CsvDialect dialect, uint64_t offset) : csv_(dialect), rest_offset_(offset), last_(offset) {}

  /// The file's next bytes.
  void feed(BytesView bytes);

  /// The offset behind the last record that has its line end, and behind blank lines after it. Bad records count.
  uint64_t last() const { return last_; }
  /// The offset at which that record begins, or blank lines before it.
  uint64_t last_start() const { return last_start_; }
  bool has_record() const { return has_record_; }
  /// Of the record that has not ended.
  size_t open_bytes() const { return rest_.size(); }
  /// Whether a line feed would not end that record.
  bool is_within_field() const;

 private:
  CsvReader csv_;
  Bytes rest_;
  uint64_t rest_offset_, last_, last_start_ = 0;
  bool has_record_ = false;
};

}  // namespace asterism::jobs
