// The input of a built-in job as records with columns: fields between tabs, CSV as `import` reads it, or JSON lines.
#pragma once

#include <memory>

#include "engine/base/json_parser.h"
#include "services/jobs/records/decimal.h"
#include "services/jobs/records/spec.h"

namespace asterism::jobs {

using ColumnNames = std::vector<std::string>;

/// Its views are valid until the reader's next call.
struct InputRecord {
  BytesView text;                 // as it was written, without its line end
  std::vector<BytesView> fields;  // none in JSON
  std::vector<BytesView> keys;    // of the job's -key
  std::optional<Decimal> value;   // of its -value, unless that is empty or null
};

/// Reads one piece of one input.
class RecordReader {
 public:
  struct Origin {
    uint32_t input = 0;
    bool starts_with_header = false;
    /// The piece begins behind its file's or partition's first line.
    bool continues = false;
    /// The piece ends before its file does.
    bool cut = false;
    /// Of the columns, where no header tells them; empty if they are not known.
    ColumnNames names{};
    /// Of the job's first file. A column's number counts in these, so that files may differ in their order.
    ColumnNames first_names{};
  };

  RecordReader(std::shared_ptr<const Spec> spec, Origin origin);

  /// The fields of the first record in whole lines. Errors: invalid_argument.
  static Result<ColumnNames> first_record(const Spec& spec, BytesView lines);

  /// Whole lines; CSV has the line ends of its file. Only after next() has returned null.
  void feed(Bytes lines, bool last);
  /// Null if more lines are needed, or all were read. Errors: invalid_argument, too_large.
  Result<const InputRecord*> next();

  uint32_t input() const { return origin_.input; }
  /// Of the latest record or error, from 1 within the piece.
  uint64_t line() const { return line_; }
  uint64_t records() const { return records_; }
  /// With -skip-bad-lines.
  uint64_t skipped() const { return skipped_; }

 private:
  /// These two return false where no whole record is left. Their errors are those of one bad line.
  Result<bool> take_plain_line();
  Result<bool> take_csv_record();
  Status check_separator() const;
  Status find_columns();
  Result<size_t> position_of(const Column& column) const;
  Status pick_fields();
  Status pick_members();
  Status take_value(BytesView text);
  bool has_null_row_key() const;
  const std::vector<Column>& keys() const;

  std::shared_ptr<const Spec> spec_;
  Origin origin_;
  CsvReader csv_;
  JsonParser json_;
  Bytes text_, unquoted_;  // the CsvReader changes its copy of the text
  size_t at_ = 0;
  bool last_ = false, begun_ = false;
  std::vector<size_t> positions_;  // of the keys and then of the value, among the fields
  std::vector<Bytes> members_;     // their texts, in JSON
  InputRecord record_;
  uint64_t line_ = 0, records_ = 0, skipped_ = 0;
};

}  // namespace asterism::jobs
