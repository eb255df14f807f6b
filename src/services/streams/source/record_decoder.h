// Makes rows of a source's records. Any one thread may use it.
#pragma once

#include "engine/base/csv.h"
#include "services/streams/catalog/schema.h"
#include "services/streams/dataflow/dataflow.h"
#include "services/streams/records/json_rows.h"
#include "services/streams/source/record_page.h"

namespace asterism::streams {

CsvDialect dialect_of(const proto::Source& source);

class RecordDecoder {
 public:
  struct Decoded {
    Changes rows;
    Changes errors;  // one for each bad record, with error_columns()
  };

  /// `needed` is as in Input. The entry must outlive it.
  RecordDecoder(const Entry& source, std::vector<bool> needed);

  /// The records are some of the page's.
  Decoded decode(const RecordPage& page, std::span<const TopicAccess::Record> records);

 private:
  SqlResult<Row> read_of_topic(const TopicAccess::Record& record, int32_t partition);
  SqlResult<Row> read_of_file(const TopicAccess::Record& record, const RecordPage& page);
  bool is_needed(size_t column) const { return needed_[column]; }

  const Entry& entry_;
  const proto::Source& source_;
  const Columns declared_;
  const std::vector<bool> needed_;
  JsonRowReader json_;
  CsvReader csv_;
};

/// The rows of a partition that are not late, in a source with a lateness. `latest_us` is the latest event time in that
/// partition so far. It never passes a record's own timestamp, so that one row from the future makes no current ones
/// late.
Changes without_late(const Entry& source, const Changes& rows, std::optional<int64_t>& latest_us);

}  // namespace asterism::streams
