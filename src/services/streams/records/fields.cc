#include "services/streams/records/fields.h"

#include "services/streams/types/formats.h"

namespace asterism::streams {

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
