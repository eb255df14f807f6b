#include "services/streams/records/fields.h"

#include "services/streams/types/formats.h"

namespace asterism::streams {

SqlResult<Row> read_text_fields(const Columns& columns, std::span<const std::optional<std::string_view>> fields) {
  if (fields.size() < columns.size())
    return sql_error(sqlstate::bad_copy_file_format, "missing data for column \"{}\"", columns[fields.size()].name);
  if (fields.size() > columns.size())
    return sql_error(sqlstate::bad_copy_file_format, "extra data after last expected column");
  Row row(columns.size());
  for (size_t i = 0; i < columns.size(); ++i) {
    if (fields[i]) {
      TRY(row[i], fit_to_column(columns[i], parse_text(columns[i].type, *fields[i])));
    } else if (columns[i].not_null) {
      return null_in_column(columns[i]);
    }
  }
  return row;
}

SqlResult<Value> fit_to_column(const Column& column, SqlResult<Value> parsed) {
  if (parsed && column.limit) parsed = fit(column.type, *column.limit, false, *std::move(parsed));
  if (!parsed) parsed.error().message.insert(0, "column \"" + column.name + "\": ");
  return parsed;
}

std::unexpected<SqlError> null_in_column(const Column& column) {
  return sql_error(sqlstate::not_null_violation, "null value in column \"{}\" violates not-null constraint",
                   column.name);
}

}  // namespace asterism::streams
