// Rows from fields of CSV whose numbers and dates are as people and spreadsheets write them.
#pragma once

#include <span>

#include "services/streams/records/time_counts.h"

namespace asterism::streams {

/// The numbers are stored.
enum class DateForm : uint8_t { unstated = 0, day_first = 1, month_first = 2, serial = 3 };

/// Which of two readings the values have that allow only one.
struct Evidence {
  bool of_english = false;  // the month is first; a point stands before decimals
  bool of_other = false;    // the day; a comma
  bool is_needed = false;   // a value allows both

  bool is_found() const { return of_english || of_other; }
};

struct FieldEvidence {
  Evidence dates{}, numbers{};

  void add(Type type, std::string_view text);
};

struct FieldForms {
  DateForm dates = DateForm::unstated;
  char decimal = 0;                // or '.', or ','
  std::vector<TimeCount> times{};  // by column
  /// Decides the values with two readings where no form is stated. If it has both, they are errors. If it has none,
  /// they are read as PostgreSQL does, but for dates with points, which begin with the day.
  FieldEvidence evidence{};
};

using TextFields = std::vector<std::optional<std::string_view>>;

SqlResult<Value> parse_written(Type type, TimeCount count, const FieldForms& forms, std::string_view text);
/// Parses one field for each column; an absent field is null. Errors: not_null_violation, and those of parse_written()
/// and fit(). The messages name the column.
SqlResult<Row> read_written_fields(const Columns& columns, const FieldForms& forms, const TextFields& fields);

}  // namespace asterism::streams
