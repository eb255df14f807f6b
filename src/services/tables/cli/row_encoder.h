// Rows of a file as bound values of an INSERT, straight in the bytes of a request.
#pragma once

#include "engine/base/csv.h"
#include "engine/base/json_parser.h"
#include "services/tables/cli/table_info.h"
#include "services/tables/cli/text_value.h"

namespace asterism {

/// The reason why a row is rejected.
struct RowError {
  std::string column;  // empty: the row as a whole
  size_t field = 0;    // of the column, from 0
  std::string reason;
};

/// A field of each record that is no column's.
struct SkippedField {
  size_t field = 0;
  bool blank = false;  // it has no name: its values would be lost silently
};

struct RowEncoderOptions {
  /// The unquoted field that leaves its column as it is; with two quotes, each empty one does.
  std::string null_text{};
  ValueForms forms{};
  bool skip_unknown = false;  // skips fields without a column, instead of failing
  std::vector<SkippedField> skipped{};
  bool remove_text_marks = false;  // of CSV: see text_mark
  bool from_cqlsh = false;
};

/// The columns that fields with these names mean, which puts those that are none's into `options`; all of the table's
/// where there are no names. Errors: invalid_argument.
Result<std::vector<TableColumn>> match_columns(const TableInfo& table, const std::vector<std::string>& names,
                                               RowEncoderOptions& options);

class RowEncoder {
 public:
  /// Errors: invalid_argument where a column of the primary key is missing.
  static Result<RowEncoder> create(const TableInfo& table, std::vector<TableColumn> columns, RowEncoderOptions options);

  /// INSERT with a marker for each column; for counters an UPDATE that adds the values.
  const std::string& statement() const { return statement_; }
  bool adds_to_counters() const { return table_.has_counters(); }
  size_t column_count() const { return columns_.size(); }

  /// Makes values() and token() of the row.
  bool encode_csv(const std::vector<CsvField>& fields);
  /// One JSON object; members that are missing or null leave their columns as they are.
  bool encode_json(BytesView line);

  /// [short n]<value_1>…<value_n> of the protocol.
  const Bytes& values() const { return values_; }
  int64_t token() const;
  /// Why the latest row is none.
  const RowError& error() const { return error_; }
  /// Whether a text of any row so far had a text_mark, removed or not.
  bool saw_text_mark() const { return saw_text_mark_; }

 private:
  RowEncoder() = default;
  struct Column {
    TableColumn column;
    bool key = false;
    size_t begin = 0, size = 0;  // of the latest row's value, in values_
  };
  bool encode_fields(const std::vector<CsvField>& fields);
  bool match_members(const boost::json::object& object);
  bool is_null(const CsvField& field) const;
  bool put_null(size_t at);
  bool put_text(size_t at, BytesView text);
  Result<Bytes> read_field(const tables::DataType& type, BytesView text);
  bool put(size_t at, BytesView bytes);
  bool wrong(size_t at, std::string reason);
  bool finish_row();
  Result<std::string> counter_statement() const;
  void move_key_to_end();

  std::vector<Column> columns_;
  std::vector<size_t> partition_;  // indexes of the partition key's columns, in its order
  std::string statement_;
  RowEncoderOptions options_;
  TableInfo table_;
  Bytes values_;
  RowError error_;
  bool saw_text_mark_ = false;
  bool seen_utf8_ = false;  // text that is no ASCII
  std::vector<CsvField> kept_;
  JsonParser json_;
  std::vector<const boost::json::value*> members_;  // of the latest object, by column
};

}  // namespace asterism
