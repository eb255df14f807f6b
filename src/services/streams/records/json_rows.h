// Rows as JSON objects, with a member for each column. docs/services/streams/formats.md says which values fit.
#pragma once

#include <memory>

#include "services/streams/records/time_counts.h"

namespace asterism::streams {

/// What a record does not say of its values.
struct JsonForms {
  std::vector<TimeCount> times{};  // by column; missing ones are unstated
  bool has_base64 = false;         // in strings for bytea that do not begin with \x
};

/// Reads one record after the other. Any one thread may use it.
class JsonRowReader {
 public:
  /// `needed` has an entry for each column. Whether a record is bad does not depend on it. Rows end with
  /// `further_columns` nulls, for the caller to fill.
  JsonRowReader(Columns columns, const std::vector<bool>& needed, size_t further_columns = 0, JsonForms forms = {});
  JsonRowReader(JsonRowReader&&) noexcept;
  JsonRowReader& operator=(JsonRowReader&&) noexcept;
  ~JsonRowReader();

  /// Any bytes may be given. The row has all columns; those that are not needed may be null. Errors:
  /// invalid_text_representation for what is no JSON object, and errors that name a column whose value does not fit.
  SqlResult<Row> read(BytesView json);

 private:
  struct Parser;
  std::unique_ptr<Parser> parser_;
};

/// JsonRowReader reads the same row back, except that the jsonb value null becomes SQL's null.
void append_json_object(const Columns& columns, const Row& row, std::string& out);

}  // namespace asterism::streams
