// Rows from the fields of a record, such as a line of CSV, and the checks that all readers of records apply.
#pragma once

#include <span>

#include "services/streams/types/value.h"

namespace asterism::streams {

/// Parses one field for each column; an absent field is null. Errors: bad_copy_file_format for another number of
/// fields, not_null_violation, and those of parse_text() and fit(). The messages name the column.
SqlResult<Row> read_text_fields(const Columns& columns, std::span<const std::optional<std::string_view>> fields);

/// Applies the column's limit to a parsed value, and puts the column's name before the message of any error.
SqlResult<Value> fit_to_column(const Column& column, SqlResult<Value> parsed);

std::unexpected<SqlError> null_in_column(const Column& column);

}  // namespace asterism::streams
