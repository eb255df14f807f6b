// Makes rows of a source's records. Any one thread may use it.
#pragma once

#include "services/streams/catalog/schema.h"
#include "services/streams/dataflow/dataflow.h"
#include "services/streams/records/json_rows.h"
#include "services/streams/source/record_page.h"
#include "services/streams/source/registry_format.h"

namespace asterism::streams {

CsvDialect dialect_of(const proto::Source& source);
/// Without evidence.
FieldForms field_forms_of(const Entry& source);
/// Whether it stands for null.
bool is_absent(const proto::Source& source, const CsvField& field);

/// Widens `needed` by the columns that the input needs.
void add_needed(const Input& input, std::vector<bool>& needed);

class RecordDecoder {
 public:
  struct Decoded {
    Changes rows;
    Changes errors;  // one for each bad record, with error_columns()
  };

  /// `needed` is as in Input. The entry must outlive it.
  RecordDecoder(const Entry& source, std::vector<bool> needed);

  /// The records are some of the page's. All calls are for the same page.
  Decoded decode(const RecordPage& page, std::span<const TopicAccess::Record> records);

 private:
  /// What a record's value says.
  struct Content {
    Row row{};
    bool is_tombstone = false;
  };

  /// None for a record that means nothing to the table.
  SqlResult<std::optional<Row>> read_of_topic(const TopicAccess::Record& record, const RecordPage& page);
  SqlResult<Content> read_value(BytesView value, const RecordPage& page);
  /// As JSON. The format is one of the registry.
  SqlResult<std::string> read_framed(proto::Source::Format format, BytesView bytes, const RecordPage& page);
  SqlResult<Bytes> read_key(const Bytes& key, const RecordPage& page);
  Bytes debezium_key(const Bytes& key, const RecordPage& page);
  SqlStatus check_available(std::string_view image) const;
  SqlResult<Content> read_envelope(BytesView json);
  SqlResult<Row> read_csv(Bytes text, const RecordPage& page);
  SqlResult<std::optional<Row>> read_of_file(const TopicAccess::Record& record, const RecordPage& page);
  bool is_needed(std::optional<size_t> column) const { return column && needed_[*column]; }

  const Entry& entry_;
  const proto::Source& source_;
  const Columns declared_;
  const std::vector<bool> needed_;
  const std::optional<size_t> headers_place_, op_place_, before_place_;
  FieldForms forms_;
  JsonRowReader json_;
  CsvReader csv_;
  std::map<int32_t, SqlResult<RegistryFormat>> formats_;  // by id
};

/// The rows of a partition that are not late, in a source with a lateness. `latest_us` is the latest event time in that
/// partition so far. It never passes a record's own timestamp, so that one row from the future makes no current ones
/// late.
Changes without_late(const Entry& source, const Changes& rows, std::optional<int64_t>& latest_us);

/// The rows that a query gets of one partition or file, and the number of records that it does not get.
struct SourceRows {
  /// The records are the page's next ones.
  void add(const Entry& source, const std::vector<bool>& needed, const RecordPage& page,
           std::span<const TopicAccess::Record> records);

  Changes rows{}, errors{};
  uint64_t late_rows = 0;
  std::optional<int64_t> latest_event_us{};  // see without_late()
};

}  // namespace asterism::streams
